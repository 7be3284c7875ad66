/** Reads and checks TLS certificates. */
export {
  CERTIFICATE_KEY,
  expiryWarning,
  hasExpiryWarning,
  PRIVATE_KEY,
  readCertificate,
  type Certificate,
} from '../src/router/certificate.ts';
