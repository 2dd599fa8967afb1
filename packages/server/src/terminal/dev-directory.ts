// The data directory of `synod cluster dev`. It holds a directory and a log for each member, and `cluster.json`, which
// records the cluster's "shape", so that a restart with other options gets a clear error.

import { existsSync, openSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isError, isInstance } from 'synod/internal/core'
import { createDirectory, findForeignData, StartFailed } from 'synod/internal/runtime'
import { CommandError } from '../base/exit.ts'
import { foreignDataError } from '../snapshots/foreign-directory.ts'

/** The options that member IDs depend on. With different ones, the members would not recognize their own data. */
export interface DevShape {
  readonly nodes: number
  readonly basePort: number
  /** The members' URLs begin with `https://`. */
  readonly tls: boolean
  /** Missing in files from releases that did not record it. Any engine is then accepted. */
  readonly engine?: string
  /**
   * The name of a member that was told to send conflicting requests (`--adversary`). Those requests have used up
   * request numbers, and after a restart the member could not continue its numbering. So such a cluster cannot be
   * restarted.
   */
  readonly equivocator?: string
}

/** The format version of `cluster.json`. */
const version = 1
const fileName = 'cluster.json'

/**
 * Creates the directory and records its cluster's shape, or checks the shape of the cluster that is already there.
 * Throws a `CommandError` that names the flag.
 */
export function claimDirectory(directory: string, shape: DevShape): void {
  guarded(directory, () => {
    const file = join(directory, fileName)
    // A directory without our file must not hold another program's data. Data of Synod members is fine, because the
    // default data directory of `synod start` lies inside the default directory of this command.
    const found = existsSync(file) ? undefined : findForeignData(directory)
    if (found !== undefined && found.kind !== 'synod') throw foreignDataError(directory, found, {})

    createDirectory(directory)
    // The members' directories are m1, m2 and so on. Until one exists, any shape may be chosen.
    const hasMembers = readdirSync(directory).some((name) => /^m\d$/.test(name))
    const stored = hasMembers ? readShape(file) : undefined
    if (stored === undefined) writeShape(directory, shape)
    else checkRestart(directory, stored, shape)
  })
}

/** Writes `cluster.json`, replacing any earlier one. */
export function writeShape(directory: string, shape: DevShape): void {
  const text = `${JSON.stringify({ v: version, ...shape })}\n`
  guarded(directory, () => writeFileSync(join(directory, fileName), text, { mode: 0o600 }))
}

/** Throws unless the cluster that the directory holds can be restarted with `shape`. */
function checkRestart(directory: string, stored: DevShape, shape: DevShape): void {
  // If no engine was recorded, assume the requested one, so that it matches.
  const { nodes, basePort, tls, engine = shape.engine, equivocator } = stored
  if (equivocator !== undefined) {
    throw new CommandError(
      `--data-dir ${directory} holds a cluster in which ${equivocator} has equivocated, so it cannot be restarted: ` +
        'keep it for `synod audit`, and give another --data-dir',
    )
  }

  const hasSameUrls = nodes === shape.nodes && basePort === shape.basePort && tls === shape.tls
  if (hasSameUrls && engine === shape.engine) return

  const withEngine = stored.engine === undefined ? '' : ` with --engine ${stored.engine}`
  const withTls = tls ? ' --tls' : ', without --tls'
  throw new CommandError(
    `--data-dir ${directory} holds a cluster of --nodes ${nodes} on --base-port ${basePort}${withEngine}${withTls}: ` +
      'start it with these, give another --data-dir, or delete this one',
  )
}

/** Opens a log for appending. Throws a `CommandError` that names the flag. */
export function openLog(directory: string, name: string): number {
  return guarded(directory, () => openSync(join(directory, name), 'a', 0o600))
}

/** Returns undefined if the file is missing or damaged. Throws if it has a format that this release does not know. */
function readShape(file: string): DevShape | undefined {
  try {
    const value: unknown = JSON.parse(readFileSync(file, 'utf8'))
    const storedVersion = typeof value === 'object' && value !== null && 'v' in value ? value.v : undefined
    if (typeof storedVersion === 'number' && storedVersion !== version) {
      throw new CommandError(
        `${file} has format version ${storedVersion}, but this release reads version ${version}: use the release that wrote it, or give another --data-dir`,
      )
    }

    return storedVersion === version && isShape(value) ? value : undefined
  } catch (error) {
    // The file is missing, or a crash has truncated it. Going on without it is safe, because the members check their
    // own data. The file only makes the error message clearer.
    const isMissing = isError(error) && 'code' in error && error.code === 'ENOENT'
    if (isMissing || isInstance(error, SyntaxError)) return undefined
    throw error
  }
}

function isShape(value: unknown): value is DevShape {
  return (
    typeof value === 'object' &&
    value !== null &&
    'nodes' in value &&
    typeof value.nodes === 'number' &&
    'basePort' in value &&
    typeof value.basePort === 'number' &&
    'tls' in value &&
    typeof value.tls === 'boolean'
  )
}

/** Runs `use`, and converts file system errors to a `CommandError` that names the flag. */
export function guarded<Result>(directory: string, use: () => Result): Result {
  try {
    return use()
  } catch (error) {
    if (error instanceof StartFailed) throw new CommandError(`--data-dir: ${error.message}`)
    if (isError(error) && 'syscall' in error)
      throw new CommandError(`--data-dir ${directory} cannot be used: ${error.message}`)
    throw error
  }
}
