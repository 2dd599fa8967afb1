/**
 * Exchanges a member's files for converted ones. The directory may be a volume, so it cannot be renamed as a whole.
 *
 * | Subdirectory | Content |
 * |---|---|
 * | `before-pages.partial` | The work in progress. It counts for nothing, and the next attempt removes it. |
 * | `before-pages.ready` | The same, once it is complete. From this rename on, the exchange is finished after any crash. |
 * | `before-pages` | The old member, afterward |
 *
 * The first two hold `new`, with the converted member, and `old`, which collects the present one.
 *
 * @module
 */
import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { createDirectory, hasMember, syncDirectory } from '../../runtime/index.ts'

/** Matches a member's own files. The user may keep others in its directory, such as the file in `url`. */
const memberFile =
  /^(?:(?:journal|snapshot|increment|diverged|kind)-.+|state\.sqlite(?:-.+)?|.+-aside|identity|peers|watermarks|log-summary|rules|outcomes|restored|removed|forked|diverged|damaged|repairing|unconfirmed|copied)$/

/** A member that has run has this file. While the identity is missing, it keeps any release from starting empty. */
const openings = 'openings'

export function oldMemberIn(data: string): string {
  return join(data, 'before-pages')
}

function partialIn(data: string): string {
  return join(data, 'before-pages.partial')
}

function readyIn(data: string): string {
  return join(data, 'before-pages.ready')
}

/** Whether the directory was converted, and its member has not run since. `oldMemberIn` then has all its writes. */
export function isFreshlyConverted(data: string): boolean {
  return hasMember(oldMemberIn(data)) && !existsSync(join(data, openings))
}

/** Returns an empty directory for the converted member, and one for temporary files. */
export function beginExchange(data: string): { readonly target: string; readonly scratch: string } {
  abandonExchange(data)

  const partial = partialIn(data)
  for (const name of ['', 'old', 'new', 'scratch']) createDirectory(join(partial, name))
  return { target: join(partial, 'new'), scratch: join(partial, 'scratch') }
}

export function abandonExchange(data: string): void {
  rmSync(partialIn(data), { recursive: true, force: true })
}

export function commitExchange(data: string): void {
  const partial = partialIn(data)
  syncDirectory(join(partial, 'new'))
  syncDirectory(partial)

  renameSync(partial, readyIn(data))
  syncDirectory(data)
  finishExchange(data)
}

export function hasUnfinishedExchange(data: string): boolean {
  return existsSync(readyIn(data))
}

/** Completes a committed exchange, if there is one. Each step can be repeated. The caller has locked the directory. */
export function finishExchange(data: string): void {
  if (!hasUnfinishedExchange(data)) return

  const ready = readyIn(data)
  const oldFiles = join(ready, 'old')
  const newFiles = join(ready, 'new')

  if (existsSync(oldFiles)) {
    const ownFiles = readdirSync(data).filter((name) => memberFile.test(name))
    move(ownFiles.filter(isIdentity), data, oldFiles)
    move(ownFiles.filter(isNotIdentity), data, oldFiles)

    // In a repeated conversion, these files are only the result of the previous one.
    const isRepeated = existsSync(oldMemberIn(data))
    renameSync(oldFiles, isRepeated ? join(ready, 'discarded') : oldMemberIn(data))
    syncDirectory(ready)
    syncDirectory(data)
  }

  if (hasMember(newFiles)) {
    move(readdirSync(newFiles).filter(isNotIdentity), newFiles, data)
    if (existsSync(join(data, openings))) move([openings], data, oldMemberIn(data))
    move(['identity'], newFiles, data)
  }

  rmSync(ready, { recursive: true })
  syncDirectory(data)
}

function isIdentity(name: string): boolean {
  return name === 'identity'
}

function isNotIdentity(name: string): boolean {
  return !isIdentity(name)
}

function move(names: readonly string[], from: string, to: string): void {
  for (const name of names) renameSync(join(from, name), join(to, name))
  syncDirectory(to)
  syncDirectory(from)
}
