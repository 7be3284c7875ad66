import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expandTemplate, templatesOf } from '@holdfast/spec';
import { parseApp } from '@holdfast/spec/parse';
import { initFile } from './init-file.ts';

test("init chooses the form of DATABASE_URL that the project's driver reads", () => {
  const forms = [
    ["gem 'mysql2'", 'mysql2://user:password@host:port/name'],
    ['Flask-SQLAlchemy\nPyMySQL', 'mysql+pymysql://user:password@host:port/name'],
    [
      '<artifactId>mariadb-java-client</artifactId>',
      'jdbc:mariadb://host:port/name?user=user&password=password',
    ],
    ["runtimeOnly 'com.mysql:mysql-connector-j'", 'jdbc:mysql://host:port/name?user=user&password=password'],
    ['require github.com/go-sql-driver/mysql v1.9.0', 'user:password@tcp(host:port)/name?parseTime=true'],
    [
      '<PackageReference Include="MySqlConnector" />',
      'Server=host;Port=port;Database=name;User ID=user;Password=password',
    ],
    ['Django\nPyMySQL', undefined],
  ] as const;
  for (const [dependencies, expected] of forms) {
    const text = initFile({
      folderName: 'shop',
      files: [],
      subfolders: [],
      migrationFolders: [],
      texts: { dependencies },
    });
    const [[, template] = []] = parseApp(text, 'holdfast.yaml').services.flatMap(templatesOf);
    assert.equal(
      template && expandTemplate(template, (name) => name.replace('DATABASE_', '').toLowerCase()),
      expected,
    );
  }
});
