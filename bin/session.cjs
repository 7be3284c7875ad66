// `require('holdfast/session')`, for services in CommonJS; otherwise as session.js.
const { existsSync } = require('node:fs');
const { join } = require('node:path');

const source = join(__dirname, '../src/session/index.ts');
module.exports = require(existsSync(source) ? source : '../dist/session/index.js');
