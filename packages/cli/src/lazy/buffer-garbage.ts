export { keepHeapSmall } from '@holdfast/base/files';
