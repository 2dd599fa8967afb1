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
   * - `etcd`: etcd's data directory.
   * - `bbolt`: a single file in etcd's database format, such as a saved snapshot.
   * - `synod`: the directory of another Synod member, somewhere below the new member's.
   * - `other`: anything else that is recognized.
   */
  readonly kind: 'etcd' | 'bbolt' | 'synod' | 'other'
  /** The other program's data directory, or the file. */
  readonly path: string
  /** For messages: "etcd's data", for example. */
  readonly description: string
}

/** A directory belongs to a store if it contains that store's marker, a path that the store always creates. */
const markers: readonly { marker: string; kind: ForeignData['kind']; description: string }[] = [
  { marker: 'member/snap', kind: 'etcd', description: "etcd's data" },
  { marker: 'member/wal', kind: 'etcd', description: "etcd's data" },
  // Every Synod member creates the file `openings`.
  { marker: 'openings', kind: 'synod', description: "another Synod member's data" },
  { marker: 'raft/raft.db', kind: 'other', description: 'the Raft data of Consul, Nomad or Vault' },
  { marker: 'version-2', kind: 'other', description: "ZooKeeper's data" },
  { marker: 'PG_VERSION', kind: 'other', description: "PostgreSQL's data" },
]

/** How many levels below the directory the search goes. */
const depthMax = 2
/** How many entries of each directory the search visits. */
const entriesMax = 100

/** A file in etcd's database format (bbolt) has this 32-bit value at this offset. */
const bboltMagic = { offset: 16, value: 0xed0cdaed }

/**
 * Looks for another program's data in, below or around a directory that is about to become a member's. Returns
 * undefined if there is none, or if the directory already belongs to a member. Writes nothing.
 */
export function findForeignData(directory: string): ForeignData | undefined {
  if (hasMember(directory)) return undefined

  const path = resolve(directory)
  const aroundPath = findEnclosingEtcd(path)
  if (aroundPath !== undefined) return aroundPath

  // A symbolic link may lead into etcd's directory.
  const aroundRealPath = existsSync(path) ? findEnclosingEtcd(realpathSync(path)) : undefined
  return aroundRealPath ?? findStoreBelow(path, 0) ?? findEtcdFile(path)
}

/**
 * Lists the files in a new member's directory that neither Synod nor a file system has put there. The list is empty if
 * a member has already run in the directory.
 */
export function strayEntries(directory: string): string[] {
  // Only a member creates the file `openings`. If that file exists but the identity file does not, the directory is
  // damaged and the member will halt, so a warning that it starts empty would be wrong.
  if (hasMember(directory) || existsSync(join(directory, 'openings'))) return []

  // Hidden files, the directories that file systems create, and Synod's own files.
  const expected = /^(\.|lost\+found$|\$RECYCLE\.BIN$|System Volume Information$|(identity|peers|journal)\b)/
  const names = entriesOf(directory).map(({ name }) => name)
  return names.filter((name) => !expected.test(name))
}

/**
 * Whether a member has run in this directory, which its file `identity` shows. If the recovery with
 * `--force-new-cluster` was interrupted, that file is still in the subdirectory `new-cluster`.
 */
export function hasMember(directory: string): boolean {
  return ['identity', 'new-cluster/identity'].some((name) => existsSync(join(directory, name)))
}

/**
 * Searches upward for an etcd data directory that `path` is part of. etcd keeps all its data in the subdirectory
 * `member`, so `etcd-data/member/x` is part of it, while `etcd-data/synod` is free to use.
 */
function findEnclosingEtcd(path: string): ForeignData | undefined {
  const parent = dirname(path)
  if (parent === path) return undefined

  const found = basename(path) === 'member' ? storeAt(parent) : undefined
  return found?.kind === 'etcd' ? found : findEnclosingEtcd(parent)
}

/** Returns the store whose data directory is exactly `path`, if any. */
function storeAt(path: string): ForeignData | undefined {
  for (const { marker, kind, description } of markers) {
    if (mayExist(join(path, marker))) return { kind, path, description }
  }
  return undefined
}

/**
 * Whether a marker exists, or could be hidden by permissions. etcd's markers are inside its directory `member`, which
 * has the mode 0700: another user can see that directory, but not its contents. So a `member` that cannot be listed is
 * assumed to contain the marker.
 */
function mayExist(path: string): boolean {
  if (existsSync(path)) return true

  const parent = dirname(path)
  if (basename(parent) !== 'member') return false

  const isDirectory = ifAccessible(() => statSync(parent).isDirectory()) === true
  const isListable = (): boolean => ifAccessible(() => readdirSync(parent)) !== undefined
  return isDirectory && !isListable()
}

/** Searches a directory and its subdirectories. Another program's data is reported in preference to Synod's. */
function findStoreBelow(path: string, depth: number): ForeignData | undefined {
  const here = storeAt(path)
  if (here !== undefined) {
    // Synod's marker in the top directory is the member's own. The member has lost its identity file, and will report
    // that when it opens the directory.
    const isOwnData = depth === 0 && here.kind === 'synod'
    return isOwnData ? undefined : here
  }
  if (depth === depthMax) return undefined

  // Hidden directories are skipped, because file systems keep copies of the directory in them (.snapshot, .zfs).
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
  // If the file is unreadable or too short, `head` keeps its zeros, which do not match.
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

/**
 * Returns the result of `read`, or undefined if a system call fails. Such failures can be ignored during the search: if
 * the data directory itself is unreadable, the member reports that when it opens the directory.
 */
export function ifAccessible<Result>(read: () => Result): Result | undefined {
  try {
    return read()
  } catch (error) {
    if (isError(error) && 'syscall' in error) return undefined
    throw error
  }
}
