/** Chooses the form of `DATABASE_URL` that a project's driver reads. Pure. */
import type { FolderFacts } from './folder-facts.ts';

const ADDRESS = '${DATABASE_HOST}:${DATABASE_PORT}';
const LOGIN = '${DATABASE_USER}:${DATABASE_PASSWORD}';
const url = (scheme: string): string => `${scheme}://${LOGIN}@${ADDRESS}/\${DATABASE_NAME}`;
const jdbc = (scheme: string): string =>
  `jdbc:${scheme}://${ADDRESS}/\${DATABASE_NAME}?user=\${DATABASE_USER}&password=\${DATABASE_PASSWORD}`;
const SQLALCHEMY = /sqlalchemy|sqlmodel/i;

/** The first form whose patterns all match the dependencies wins. Everything else reads `mysql://`. */
const FORMS: readonly (readonly [template: string, ...dependencies: RegExp[]])[] = [
  [url('trilogy'), /\bgem ["']trilogy["']/],
  [url('mysql2'), /\bgem ["']mysql2["']/],
  [url('mysql+pymysql'), SQLALCHEMY, /pymysql/i],
  [url('mysql+asyncmy'), SQLALCHEMY, /asyncmy/i],
  [url('mysql+aiomysql'), SQLALCHEMY, /aiomysql/i],
  [url('mysql+mysqlconnector'), SQLALCHEMY, /mysql[-_]connector/i],
  [url('mariadb+mariadbconnector'), SQLALCHEMY, /^[\s"']*mariadb\b/im],
  [jdbc('mariadb'), /mariadb-java-client/],
  [jdbc('mysql'), /mysql-connector-j/],
  [
    `${LOGIN}@tcp(${ADDRESS})/\${DATABASE_NAME}?parseTime=true`,
    /go-sql-driver\/mysql|gorm\.io\/driver\/mysql/,
  ],
  [
    'Server=${DATABASE_HOST};Port=${DATABASE_PORT};Database=${DATABASE_NAME};User ID=${DATABASE_USER};Password=${DATABASE_PASSWORD}',
    /Include="(MySqlConnector|MySql\.|Pomelo\.EntityFrameworkCore\.MySql)/i,
  ],
];

/** Returns the template, unless Holdfast's own form fits. */
export function databaseUrlFor({ texts = {} }: FolderFacts): string | undefined {
  const dependencies = Object.values(texts).join('\n');
  return FORMS.find(([, ...patterns]) => patterns.every((pattern) => pattern.test(dependencies)))?.[0];
}
