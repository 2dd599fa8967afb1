import { hash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../scripts/release/artifacts.ts'

/** Returns a folder in `.cache`. `fill` writes it again if `inputs` have changed, or if it was left unfinished. */
export function cached(name: string, inputs: unknown, fill: (folder: string) => void): string {
  const folder = join(root, '.cache', name)
  const stamp = `${folder}.inputs`
  const digest = hash('sha256', JSON.stringify(inputs))
  if (existsSync(stamp) && existsSync(folder) && readFileSync(stamp, 'utf8') === digest) return folder

  for (const path of [stamp, folder]) rmSync(path, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  fill(folder)
  writeFileSync(stamp, digest)
  return folder
}
