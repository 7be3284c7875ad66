export { productionReport } from '@holdfast/client/operations';
