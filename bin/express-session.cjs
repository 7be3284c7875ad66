// `require('holdfast/express-session')`, for services in CommonJS; otherwise as express-session.js.
const { existsSync } = require('node:fs');
const { join } = require('node:path');

const source = join(__dirname, '../src/session/express-sessions.ts');
module.exports = require(existsSync(source) ? source : '../dist/session/express-sessions.js');
