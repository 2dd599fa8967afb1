/**
 * The server and the library keep their logs in the same files, but neither can read the other's state. Each would take
 * the other's directory for one without data, so each checks first whose it is.
 *
 * @module
 */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { DiskError, isError } from '../../core/index.ts'
import { Directory } from '../../member/index.ts'
import { nativeChecksum } from '../node-ports.ts'
import { dataDirectories } from './data-directory.ts'
import { ifAccessible } from './foreign-data.ts'
import { ReadOnlyDisk } from './read-only-disk.ts'

/** The library marks a directory with an empty file, such as `kind-sqlite`, once its state machine has run there. */
export const kindMarkerPrefix = 'kind-'

/** The server numbers its members as etcd does. The library uses their names. */
const serverMemberId = /^[\da-f]{16}$/

export interface DirectoryOwner {
  readonly program: 'server' | 'library'
  /** The member's ID, unless its identity is unreadable. */
  readonly member: string | undefined
}

/** Reads small files without Node.js's thread pool, whose size `synod start` can set only before its first use. */
class BlockingDisk extends ReadOnlyDisk {
  private readonly path: string

  constructor(path: string) {
    super(path)
    this.path = path
  }

  override read(name: string, offset: number, length: number, done: (outcome: Uint8Array | DiskError) => void): void {
    const bytes = ifAccessible(() => readFileSync(join(this.path, name)))
    done(bytes?.subarray(offset, offset + length) ?? new DiskError('not-found', `${name} cannot be read`))
  }
}

/** Returns undefined if nothing shows that. Opening an unreadable directory will report why. Writes nothing. */
export function ownerOfDirectory(directory: string): DirectoryOwner | undefined {
  const isSimulated = dataDirectories.nativePath(directory) === undefined
  if (isSimulated) return undefined

  const names = ifAccessible(() => readdirSync(directory)) ?? []
  let member: string | undefined
  new Directory(new BlockingDisk(directory), nativeChecksum).readIdentity((identity) => {
    member = isError(identity) ? undefined : identity?.self
  })

  if (names.some((name) => name.startsWith(kindMarkerPrefix))) return { program: 'library', member }
  if (member === undefined) return undefined
  return { program: serverMemberId.test(member) ? 'server' : 'library', member }
}
