import { readdirSync, statSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import type { BuildOptions } from 'rolldown'
import command, { commandFolder, serverFolder } from './rolldown.config.ts'

/** The bundled `synod` command, without the launcher that checks the version of Node.js. */
export const bundledCommand: string = join(serverFolder, commandFolder, 'main.cjs')

/** Bundles the command again if its source has changed. Whatever starts the command in a clone calls this first. */
export async function refreshCommand(): Promise<void> {
  await refreshBundle(command, bundledCommand, [])
}

/** Builds a bundle unless `program`, one of its files, is newer than the source. `folders` holds further sources. */
export async function refreshBundle(options: BuildOptions, program: string, folders: readonly string[]): Promise<void> {
  const began = new Date()
  const built = statSync(program, { throwIfNoEntry: false })?.mtimeMs ?? 0
  const sources = ['src', '../client/src', '../synod/src', '../../scripts/build', ...folders].flatMap(sourcesIn)
  if (sources.every((file) => statSync(file).mtimeMs < built)) return

  await (await import('rolldown')).build(options)
  // A file that was edited during the build counts as newer.
  utimesSync(program, began, began)
}

function sourcesIn(folder: string): string[] {
  return readdirSync(join(serverFolder, folder), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts') && !name.endsWith('.test.ts'))
    .map((name) => join(serverFolder, folder, name))
}
