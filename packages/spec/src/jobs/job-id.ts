/** Returns the name of a job in logs, labels and steps. No service or instance has a dot in its name. */
export function jobId(name: string): string {
  return `job.${name}`;
}

export function isJobId(id: string): boolean {
  return id.startsWith('job.');
}
