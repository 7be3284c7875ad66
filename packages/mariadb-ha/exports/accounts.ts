/** The files with passwords and certificates, and their rotation. */
export {
  accountsDigest,
  groupCertificate,
  memberCertificate,
  NEXT_PREFIX,
  parseAccounts,
  PREVIOUS_PREFIX,
  readAccountFiles,
  withCurrentPasswords,
  type AccountFiles,
} from '../src/accounts/account-files.ts';
export {
  applicationAccounts,
  GROUP_CERTIFICATE,
  heartbeatUser,
  PASSWORD_BYTES,
  replicaUser,
  type DatabaseAccounts,
} from '../src/accounts/database-accounts.ts';
export { groupTls } from '../src/accounts/group-tls.ts';
export {
  activateNextValues,
  generateNextValues,
  keepsCertificate,
  replaceValue,
  revokeOldValues,
  type FileChanges,
} from '../src/accounts/rotation.ts';
