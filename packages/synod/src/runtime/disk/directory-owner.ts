/**
 * The server and the library keep their logs in the same files, but neither can read the other's state. Each would take
 * the other's directory for one without data, so each checks first whose it is.
 *
 * @module
 */
import { isError } from '../../core/index.ts'
import { Directory, type Identity } from '../../member/index.ts'
import { nativeChecksum } from '../node-ports.ts'
import { dataDirectories } from './data-directory.ts'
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

/** Returns undefined if nothing shows that. Opening an unreadable directory will report why. Writes nothing. */
export async function ownerOfDirectory(directory: string): Promise<DirectoryOwner | undefined> {
  const isSimulated = dataDirectories.nativePath(directory) === undefined
  if (isSimulated) return undefined

  const disk = new ReadOnlyDisk(directory)
  const names = await new Promise<readonly string[] | Error>((done) => disk.list(done))
  if (isError(names)) return undefined

  const files = new Directory(disk, nativeChecksum)
  const identity = await new Promise<Identity | Error | undefined>((done) => files.readIdentity(done))
  const member = isError(identity) ? undefined : identity?.self

  if (names.some((name) => name.startsWith(kindMarkerPrefix))) return { program: 'library', member }
  if (member === undefined) return undefined
  return { program: serverMemberId.test(member) ? 'server' : 'library', member }
}
