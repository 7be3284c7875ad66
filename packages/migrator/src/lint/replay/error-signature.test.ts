import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorSignatureOf } from './error-signature.ts';

test('an error signature has the name from the message, and ignores its values', () => {
  const about = (message: string): string => errorSignatureOf(1, message).about;
  assert.equal(
    about("Duplicate entry 'a' for key 'by_mail'"),
    about("Duplicate entry 'b-7' for key 'by_mail'"),
  );
  assert.notEqual(
    about("Duplicate entry 'a' for key 'by_mail'"),
    about("Duplicate entry 'a' for key 'PRIMARY'"),
  );
  assert.equal(about("Data too long for column 'name' at row 1"), "for column 'name'");
  assert.equal(about("Field 'name' doesn't have a default value"), "Field 'name'");
  assert.equal(about('CONSTRAINT `positive` failed for `shop`.`t`'), '`positive` `shop` `t`');
});
