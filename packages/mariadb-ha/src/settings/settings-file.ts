/** Stores settings as JSON, in a file, a ConfigMap or an environment variable. */
import { dirname, join } from 'node:path';
import * as z from 'zod';
import { shortDigest } from '@holdfast/base';
import type { DatabaseSettings } from '@holdfast/mariadb/options';
import { readSmallFile } from './small-file.ts';

/**
 * The file with the dynamic settings, which a platform writes once they have passed their check. It is beside the data
 * record, which every database pod already mounts, so that not even the first setting changes a pod.
 */
export const SETTINGS_FILE = 'database-settings.json';

export const settingsSchema = z.record(z.string().regex(/^[a-z0-9_]+$/), z.string());

export function settingsFileBeside(recordFile: string): string {
  return join(dirname(recordFile), SETTINGS_FILE);
}

/** Returns undefined for no settings, so that an application without any gets no file, key or variable. */
export function settingsText(settings: DatabaseSettings): string | undefined {
  return Object.keys(settings).length === 0 ? undefined : JSON.stringify(settings);
}

export function parseSettings(text: string | undefined): DatabaseSettings {
  return text === undefined ? {} : settingsSchema.parse(JSON.parse(text));
}

/** A missing file means no settings. */
export async function readSettings(file: string): Promise<DatabaseSettings> {
  return parseSettings(readSmallFile(file));
}

export function settingsDigest(settings: DatabaseSettings): string {
  return shortDigest(JSON.stringify(settings));
}
