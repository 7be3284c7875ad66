/** Finds, identifies and measures processes, Holdfast's own among them. */
export { ownBuild, version, type Build } from '../src/own-build.ts';
export { ownCompiledCode, ownProgram, PACKAGE_FOLDER } from '../src/own-program.ts';
export {
  bootId,
  findMarked,
  identify,
  isAlive,
  signalProcess,
  TAG_VARIABLE,
  type ProcessIdentity,
} from '../src/process-identity.ts';
export { connectedTo, listenedOn, portHolder } from '../src/process-sockets.ts';
export {
  CpuReader,
  diskBytes,
  readMachine,
  readProcFile,
  type GroupCounters,
  type MachineCounters,
  type ProcessGroup,
} from '../src/process-usage.ts';
export { findProgram, PACKAGES, requireProgram, type Program } from '../src/programs.ts';
export { SMALL_MALLOC, withSmallHeap } from '../src/small-heap.ts';
