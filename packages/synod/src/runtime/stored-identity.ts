import { isError, type Ports } from '../core/index.ts'
import { Directory, type Identity, type Peers } from '../member/index.ts'

/**
 * What a data directory says about its member. The `Identity` says which member of which cluster it is. `introducers`
 * are the addresses of the peers through which it has joined, if it was added to a running cluster.
 */
export type StoredIdentity = Identity & {
  /** Whether the member has taken part in its cluster, or has a state that was restored from a backup. */
  readonly isUsed: boolean
} & Pick<Peers, 'introducers'>

/** Returns the identity stored in a directory, or undefined if it has none. Throws if the directory is unusable. */
export async function storedIdentity({
  disk,
  checksum,
}: Pick<Ports, 'disk' | 'checksum'>): Promise<StoredIdentity | undefined> {
  const directory = new Directory(disk, checksum)
  const identity = await new Promise<Identity | Error | undefined>((resolve) => directory.readIdentity(resolve))
  if (isError(identity)) throw identity
  if (identity === undefined) return undefined

  const peers = await new Promise<Peers | Error | undefined>((resolve) => directory.readPeers(resolve))
  const fileNames = await new Promise<readonly string[] | Error>((resolve) => disk.list(resolve))

  // A member may vote only after the others have confirmed that they never knew it with another disk. Its `peers` file
  // records that. So a directory is unused if that file says "not confirmed", and no snapshot was restored into it.
  //
  // A missing `peers` file proves nothing, so the directory then counts as used. It also does if one of the two reads
  // has returned an error. Opening the directory will then report that error.
  const isUnconfirmed = peers !== undefined && 'confirmed' in peers && !peers.confirmed
  const hasNoSnapshot = !isError(fileNames) && !fileNames.some((name) => name.startsWith('snapshot-'))
  const isUnused = isUnconfirmed && hasNoSnapshot

  const introducers = peers !== undefined && 'introducers' in peers ? peers.introducers : {}
  return { ...identity, introducers, isUsed: !isUnused }
}
