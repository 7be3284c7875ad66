/** Checks TLS certificates, and orders them by ACME. */
export { makeAccountKey, thumbprintOf } from '../src/router/acme/account-key.ts';
export { orderCertificate, RateLimited } from '../src/router/acme/order-certificate.ts';
export { suggestedRenewal } from '../src/router/acme/renewal-information.ts';
export {
  isOrderDue,
  needsCertificate,
  orderProblem,
  type AcmeHost,
  type Issuance,
} from '../src/router/acme/renewal.ts';
export {
  CERTIFICATE_KEY,
  expiryWarning,
  hasExpiryWarning,
  PRIVATE_KEY,
  readCertificate,
  type Certificate,
} from '../src/router/certificate.ts';
