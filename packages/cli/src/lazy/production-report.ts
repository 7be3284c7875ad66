export { productionReport } from '../operations/production/production-findings.ts';
