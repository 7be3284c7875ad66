/** A real S3 server on loopback (versitygw), behind a proxy that records requests and can misbehave. */
import { spawn, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { createServer, request, type IncomingMessage, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { AwsClient, AwsV4Signer } from 'aws4fetch';
import { cachedProgram } from '../../../test/cluster/programs.ts';
import { until } from '@holdfast/testing/command';
import { freePort } from '@holdfast/testing/free-port';

export const BUCKET = 'backups';

export class S3Server implements AsyncDisposable {
  /** With these, an S3 client never looks for other credentials. */
  readonly env = {
    AWS_ACCESS_KEY_ID: 'tester',
    AWS_SECRET_ACCESS_KEY: randomBytes(16).toString('hex'),
    AWS_EC2_METADATA_DISABLED: 'true',
  };
  /** The method and the path of each request so far. */
  readonly requests: string[] = [];
  /** `away` cuts every connection, `frozen` refuses writes, and `careless` ignores conditions. */
  behaviour: 'correct' | 'away' | 'frozen' | 'careless' = 'correct';
  /** Runs before a request is passed on, and may delay it. */
  onRequest: (line: string) => Promise<void> | void = () => undefined;
  endpoint = '';
  /** The server without the proxy. */
  directEndpoint = '';
  #root = '';
  #child: ChildProcess | undefined;
  readonly #proxy = createServer((incoming, response) => void this.#pass(incoming, response));

  /** @param host the address of the proxy, which must be one of this machine's own */
  static async start(host = '127.0.0.1'): Promise<S3Server> {
    const server = new S3Server();
    const { AWS_ACCESS_KEY_ID: ROOT_ACCESS_KEY, AWS_SECRET_ACCESS_KEY: ROOT_SECRET_KEY } = server.env;
    const own = await freePort();
    const port = await freePort();
    server.#root = await mkdtemp(join(tmpdir(), 'holdfast-s3-'));
    await mkdir(server.folder);
    const args = ['--port', `127.0.0.1:${own}`, '--quiet', '--iam-dir', server.#root, 'posix', server.#root];
    server.#child = spawn('setpriv', ['--pdeathsig=KILL', await cachedProgram('versitygw'), ...args], {
      env: { PATH: process.env['PATH'], ROOT_ACCESS_KEY, ROOT_SECRET_KEY },
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    server.directEndpoint = `http://127.0.0.1:${own}`;
    server.endpoint = `http://${host}:${port}`;
    await once(server.#proxy.listen(port, host), 'listening');
    await until('versitygw responds', () => fetch(server.directEndpoint).then(Boolean, () => false));
    return server;
  }

  /** Creates an account that the bucket's policy allows only to read, and returns its variables. */
  async addReader(): Promise<S3Server['env']> {
    const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = this.env;
    const client = new AwsClient({
      accessKeyId,
      secretAccessKey,
      service: 's3',
      region: 'us-east-1',
      retries: 0,
    });
    const secret = randomBytes(16).toString('hex');
    const rule = {
      Effect: 'Allow',
      Principal: { AWS: ['reader'] },
      Action: ['s3:GetObject', 's3:ListBucket'],
      Resource: [`arn:aws:s3:::${BUCKET}`, `arn:aws:s3:::${BUCKET}/*`],
    };
    for (const [method, path, body] of [
      [
        'PATCH',
        'create-user',
        `<Account><Access>reader</Access><Secret>${secret}</Secret><Role>user</Role></Account>`,
      ],
      ['PUT', `${BUCKET}?policy`, JSON.stringify({ Statement: [rule] })],
    ] as const) {
      const response = await client.fetch(`${this.directEndpoint}/${path}`, { method, body });
      if (!response.ok) throw new Error(await response.text());
    }
    return { ...this.env, AWS_ACCESS_KEY_ID: 'reader', AWS_SECRET_ACCESS_KEY: secret };
  }

  /** The bucket's objects are files in this folder. */
  get folder(): string {
    return join(this.#root, BUCKET);
  }

  async #pass(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = '', url: path = '' } = incoming;
    this.requests.push(`${method} ${path}`);
    await this.onRequest(`${method} ${path}`);
    if (this.behaviour === 'away') {
      response.destroy();
      return;
    }
    if (this.behaviour === 'frozen' && method !== 'GET' && method !== 'HEAD') {
      response.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>');
      return;
    }
    const headers = this.behaviour === 'careless' ? await this.#withoutCondition(incoming) : incoming.headers;
    const passed = request(this.directEndpoint, { method, path, headers, agent: false }, (reply) =>
      reply.pipe(response.writeHead(reply.statusCode ?? 502, reply.headers)),
    );
    incoming.pipe(passed.on('error', () => response.destroy()));
    response.once('close', () => response.writableFinished || passed.destroy());
  }

  /** The signature covers the condition, so the request is signed again. */
  async #withoutCondition({ method, url, headers }: IncomingMessage): Promise<Record<string, string>> {
    const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = this.env;
    const about = {
      method: method ?? '',
      url: this.directEndpoint + url,
      service: 's3',
      region: 'us-east-1',
    };
    const signed = await new AwsV4Signer({ ...about, accessKeyId, secretAccessKey }).sign();
    return { ...Object.fromEntries(signed.headers), 'content-length': headers['content-length'] ?? '0' };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#proxy.close().closeAllConnections();
    if (this.#child?.kill('SIGKILL') === true) await once(this.#child, 'exit');
    await rm(this.#root, { recursive: true, force: true });
  }
}
