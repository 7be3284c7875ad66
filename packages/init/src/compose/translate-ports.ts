/** Translates `ports` and `expose`. Pure. */
import { defined } from '@holdfast/base';
import { unlessEmpty } from '@holdfast/spec/parse';
import { declaredPorts, isPlainTcp, MOST_PORTS } from './service-ports.ts';
import type { Keys, ServiceContext } from './translation.ts';

export function translatePorts(context: ServiceContext): Keys {
  const { service, entry, note } = context;
  noteLostPorts(context);
  if (service.proxied?.isGuarded === true)
    note(
      '',
      'gets no route, because its proxy let only some users through; protect it, and add it to `routes`',
    );
  const [main, ...others] = service.ports;
  if (main === undefined) {
    note('', 'became a worker, because no port is known; if it listens, set `port`');
    return { port: 'none' };
  }
  const named = others.map((other): [string, Keys] => [
    other.name ?? '',
    defined({ port: other.port, publish: entry.published.get(other) }),
  ]);
  // A file without routes would give `/` to an HTTP service, which users could not reach under Compose.
  const isHttp = service.isHttp && entry.front !== undefined;
  return defined({
    port: main.port,
    protocol: isHttp ? undefined : 'tcp',
    publish: entry.published.get(main),
    ports: unlessEmpty(Object.fromEntries(named)),
  });
}

function noteLostPorts({ service, note }: ServiceContext): void {
  for (const port of declaredPorts(service.source)) {
    const { target, published = '0', protocol = 'tcp' } = port;
    const kept = service.ports.find((one) => String(one.port) === target)?.published;
    if (protocol !== 'tcp') note('ports', `${target}/${protocol} is left out, because only TCP is forwarded`);
    else if (!isPlainTcp(port))
      note(
        'ports',
        `${target} is left out, because it is neither a port nor a range that fits into a service's ${MOST_PORTS}`,
      );
    else if (/^\d+-\d+$/.test(published))
      note(
        'ports',
        `of ${published} only the first is published, because one address leads to all instances`,
      );
    else if (!/^\d+$/.test(published))
      note('ports', `"${published}" is no port, so ${target} gets a free one`);
    else if (published !== '0' && Number(published) !== kept)
      note('ports', `${published} is left out, because ${target} is published only once`);
  }
}
