import { closeSync, existsSync, openSync, readdirSync, readSync, realpathSync, statSync } from 'node:fs'
import type { Dirent } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { isError } from '../../core/index.ts'

/**
 * Existing data that was found at a path where a new member is about to start. The member would ignore the data and
 * start empty, which would look to the operator as if the data were lost.
 */
export interface ForeignData {
  /**
   * `bbolt`: a file in etcd's database format, such as a saved snapshot. `synod`: a member's directory further down.
   */
  readonly kind: 'etcd' | 'bbolt' | 'synod' | 'other'
  /** The other program's data directory, or the file. */
  readonly path: string
  /** For messages: "etcd's data", for example. */
  readonly description: string
}

/** Paths by which the data directories of other stores are recognized. */
const markers: readonly (readonly [marker: string, kind: ForeignData['kind'], description: string])[] = [
  ['member/snap', 'etcd', "etcd's data"],
  ['member/wal', 'etcd', "etcd's data"],
  ['openings', 'synod', "another Synod member's data"],
  ['raft/raft.db', 'other', 'the Raft data of Consul, Nomad or Vault'],
  ['version-2', 'other', "ZooKeeper's data"],
  ['PG_VERSION', 'other', "PostgreSQL's data"],
]

/** How far below the directory the search goes, and how many entries of each directory it visits. */
const depthMax = 2
const entriesMax = 100

/** A bbolt file has this number after the header of its first page. */
const bboltMagic = { offset: 16, value: 0xed0cdaed }

/**
 * Looks for another program's data in, below or around a directory that is about to become a member's. Returns
 * undefined if there is none, or if the directory already belongs to a member. Writes nothing.
 */
export function findForeignData(directory: string): ForeignData | undefined {
  if (hasMember(directory)) return undefined

  const path = resolve(directory)
  const enclosing = findEnclosingEtcd(path)
  if (enclosing !== undefined) return enclosing

  // A symbolic link may lead into etcd's directory.
  const enclosingTarget = existsSync(path) ? findEnclosingEtcd(realpathSync(path)) : undefined
  return enclosingTarget ?? findStoreBelow(path, 0) ?? findEtcdFile(path)
}

/**
 * Lists the files in a new member's directory that neither Synod nor a file system has put there. The list is empty if
 * a member has already run in the directory.
 */
export function strayEntries(directory: string): string[] {
  // Only a member creates `openings`. If it is there without the identity file, the member will halt, not start empty.
  if (hasMember(directory) || existsSync(join(directory, 'openings'))) return []

  const expected = /^(\.|lost\+found$|\$RECYCLE\.BIN$|System Volume Information$|(identity|peers|journal)\b)/
  const names = entriesOf(directory).map(({ name }) => name)
  return names.filter((name) => !expected.test(name))
}

/**
 * Whether a member has run in this directory. After an interrupted `--force-new-cluster`, the identity file is still in
 * a subdirectory.
 */
export function hasMember(directory: string): boolean {
  return ['identity', 'new-cluster/identity'].some((name) => existsSync(join(directory, name)))
}

/**
 * Searches upward, for the case that the path is inside etcd's data. etcd owns the subdirectory `member` of its data
 * directory and everything in it, but a directory beside `member` may be used.
 */
function findEnclosingEtcd(path: string): ForeignData | undefined {
  const parent = dirname(path)
  if (parent === path) return undefined

  const found = basename(path) === 'member' ? storeAt(parent) : undefined
  return found?.kind === 'etcd' ? found : findEnclosingEtcd(parent)
}

/** Recognizes this very directory by its marker. */
function storeAt(path: string): ForeignData | undefined {
  for (const [marker, kind, description] of markers) {
    if (mayExist(join(path, marker))) return { kind, path, description }
  }
  return undefined
}

/**
 * Whether a marker exists, or could be hidden by permissions. etcd's `member` has the mode 0700, so another user sees
 * that directory but not its contents. An unreadable `member` therefore counts as containing the marker.
 */
function mayExist(path: string): boolean {
  if (existsSync(path)) return true

  const parent = dirname(path)
  if (basename(parent) !== 'member') return false

  const isDirectory = ifAccessible(() => statSync(parent).isDirectory()) === true
  return isDirectory && ifAccessible(() => readdirSync(parent)) === undefined
}

/** Searches a directory and its subdirectories. Another program's data is reported in preference to Synod's. */
function findStoreBelow(path: string, depth: number): ForeignData | undefined {
  const here = storeAt(path)
  // Synod's marker in the top directory is this member's own. It has lost its identity file, which is reported later.
  if (here !== undefined) return depth === 0 && here.kind === 'synod' ? undefined : here
  if (depth === depthMax) return undefined

  // File systems keep copies of the directory in hidden ones, such as .snapshot and .zfs.
  const below = entriesOf(path).filter((entry) => !entry.isFile() && !/^(\.|lost\+found$)/.test(entry.name))
  const found = below.slice(0, entriesMax).flatMap(({ name }) => findStoreBelow(join(path, name), depth + 1) ?? [])
  return found.find(({ kind }) => kind !== 'synod') ?? found[0]
}

/** Looks for a file of etcd's that was copied directly into the directory. */
function findEtcdFile(path: string): ForeignData | undefined {
  const files = entriesOf(path).flatMap((entry) => (entry.isFile() ? join(path, entry.name) : []))
  // etcd names a log file after its sequence number and first index, each with 16 hexadecimal digits.
  const wal = files.find((file) => /[\da-f]{16}-[\da-f]{16}\.wal$/.test(file))
  if (wal !== undefined) return { kind: 'other', path: wal, description: "etcd's write-ahead log" }

  const database = files.slice(0, entriesMax).find(isBbolt)
  if (database === undefined) return undefined
  return { kind: 'bbolt', path: database, description: 'a snapshot or an etcd database' }
}

function isBbolt(file: string): boolean {
  const head = Buffer.alloc(bboltMagic.offset + 4)
  ifAccessible(() => {
    const descriptor = openSync(file, 'r')
    try {
      readSync(descriptor, head)
    } finally {
      closeSync(descriptor)
    }
  })
  return head.readUInt32LE(bboltMagic.offset) === bboltMagic.value
}

function entriesOf(path: string): Dirent[] {
  return ifAccessible(() => readdirSync(path, { withFileTypes: true })) ?? []
}

/** Returns undefined if a system call fails. If the data directory itself is unreadable, opening it reports that. */
function ifAccessible<Result>(read: () => Result): Result | undefined {
  try {
    return read()
  } catch (error) {
    if (isError(error) && 'syscall' in error) return undefined
    throw error
  }
}
