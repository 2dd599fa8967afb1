import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { isInstance, printable } from 'synod/internal/core'
import { ProtoReader, WireError } from 'synod/internal/wire'
import { messageOf } from '../base/exit.ts'
import { decode } from '../proto/codec.ts'
import { BboltFile } from './bbolt/bbolt-reader.ts'
import type { EtcdFiles } from './etcd-directory.ts'
import { readWal } from './etcd-wal.ts'

// Before 3.6, etcd had a second store for its v2 API. An import leaves that store out, so this file finds its keys in
// order to warn about them. They are not in the database. etcd saves the v2 store from time to time as JSON, in a file
// named TERM-INDEX.snap beside the database. The changes after that log index are only in the write-ahead log (WAL).

/** The users' keys are below this path. etcd keeps its members below /0. */
const keysPath = '/1'
/** The warning lists at most this many keys. */
const namedMax = 10
const nothing = new Uint8Array(0)

/** Returns a warning if etcd has v2 keys, or if that cannot be determined. etcd may be running. */
export function v2KeysWarning(files: EtcdFiles): string | undefined {
  try {
    const keys = mayHaveV2Store(files.database) ? readV2Keys(files) : []
    if (keys.length === 0) return undefined

    const more = keys.length > namedMax ? ` and ${keys.length - namedMax} more` : ''
    return (
      `the import leaves out these keys of etcd's v2 API: ${printable(keys.slice(0, namedMax).join(', '))}${more}. ` +
      'Synod has only the v3 API: move their applications to it before you retire etcd'
    )
  } catch (error) {
    // The import of the v3 data does not need these files, so a damaged or unreadable one only causes a warning.
    const isUnreadable = error instanceof WireError || isInstance(error, SyntaxError) || 'syscall' in Object(error)
    if (!isUnreadable) throw error
    return `cannot tell whether etcd has keys of the v2 API, which the import leaves out: ${messageOf(error)}`
  }
}

/** False only if the database shows a cluster version of 3.6 or later. */
function mayHaveV2Store(database: string): boolean {
  const file = new BboltFile(database)
  try {
    const row = [...file.rows('cluster')].find(({ key }) => Buffer.from(key).toString() === 'clusterVersion')
    return row === undefined || /^3\.[0-5]\./.test(Buffer.from(row.value).toString())
  } finally {
    file.close()
  }
}

/**
 * Takes the keys in the newest .snap file, and replays the v2 requests in the WAL after it. Conditions and TTLs are not
 * evaluated, so the result may include keys that no longer exist.
 */
function readV2Keys({ database, wal }: EtcdFiles): string[] {
  const folder = dirname(database)
  const newest = readdirSync(folder)
    .filter((name) => /^[\da-f]{16}-[\da-f]{16}\.snap$/.test(name))
    .toSorted()
    .at(-1)

  const paths = new Set(newest === undefined ? [] : pathsInSnapshot(join(folder, newest)))
  // The second half of the file's name is the log index, in hexadecimal, up to which the file is complete.
  const index = newest === undefined ? 0 : Number.parseInt(newest.slice('0000000000000000-'.length), 16)

  // The WAL consists mostly of v3 requests. To save memory, each of them is replaced by an empty message, which
  // `applyV2Request` decodes as a request without a method, and ignores.
  const keepOnlyV2 = (request: Uint8Array): Uint8Array => (isV2(request) ? Uint8Array.from(request) : nothing)
  for (const request of readWal(wal, index, keepOnlyV2).requests) applyV2Request(request, paths)

  const userPaths = [...paths].filter((path) => path.startsWith(`${keysPath}/`))
  return userPaths.map((path) => path.slice(keysPath.length)).toSorted()
}

/** Updates `paths`, the set of existing keys, for one request of the v2 API. */
function applyV2Request(request: Uint8Array, paths: Set<string>): void {
  const { method, path, dir, prevValue, prevIndex, recursive } = decode('V2Request', request)
  if (method === 'PUT' && !dir) paths.add(path)
  // A POST appends a key to a directory, under a name that etcd chooses.
  if (method === 'POST') paths.add(`${path}/*`)
  if (method !== 'DELETE') return

  // etcd refuses to delete the root, and a conditional deletion may have failed. In both cases, the keys stay listed.
  const isConditional = prevValue.length > 0 || prevIndex > 0
  if (path === keysPath || isConditional) return

  paths.delete(path)
  if (!recursive) return
  for (const other of paths) if (other.startsWith(`${path}/`)) paths.delete(other)
}

/** In protobuf, a v2 request starts with its ID as field 1, and its method as field 2. A v3 request has no field 2. */
function isV2(request: Uint8Array): boolean {
  const idTag = 0x08
  if (request[0] !== idTag) return false

  const input = new ProtoReader(request)
  // Skip the ID, and look at the number of the field after it.
  input.next()
  input.skip()
  return input.next() === 2
}

/** The paths of all keys in a .snap file, in which two protobuf messages wrap the JSON. */
function pathsInSnapshot(file: string): string[] {
  const { data } = decode('raftpb.Snapshot', decode('snappb.Snapshot', readFileSync(file)).data)

  const paths: string[] = []
  // The reviver visits every node of the tree. A node without children is a key, and the others are directories.
  JSON.parse(Buffer.from(data).toString(), (_, node: unknown) => {
    const { Path, Children }: Record<string, unknown> = Object(node)
    if (typeof Path === 'string' && Children === null) paths.push(Path)
    return node
  })
  return paths
}
