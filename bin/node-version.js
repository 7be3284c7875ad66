// Every command loads this first. An older Node would otherwise fail with a syntax error.
const OLDEST = 26;

if (Number.parseInt(process.versions.node, 10) < OLDEST) {
  process.stderr.write(`Holdfast needs Node.js ${OLDEST} or newer, and this is ${process.versions.node}.\n`);
  process.exit(2);
}
