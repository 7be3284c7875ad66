/** Runs the checker of current reads with a service's variables. It reports its counts after each line on stdin, once reads have gone on. */
import { createInterface } from 'node:readline';
import { RegisterReaders } from '@holdfast/mariadb-ha/testing/clients/register-readers';

const { DATABASE_URL: url = '', DATABASE_READ_URL: readUrl = '' } = process.env;
await using readers = new RegisterReaders(url, [readUrl], [url]);
for await (const _ of createInterface(process.stdin)) {
  await readers.goOn(2_000);
  console.log(JSON.stringify(readers.counts));
}
