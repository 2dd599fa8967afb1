import type { NodeId } from '../../core/index.ts'
import { isSame } from '../../machine/index.ts'
import type { Replica } from '../../replicate/replica.ts'

/** The checksums of one member's state. `digest.commands` is the number of commands that have led to that state. */
interface MemberDigest {
  readonly member: NodeId
  readonly digest: NonNullable<ReturnType<Replica['machine']['digests']['step']>>
}

/**
 * Throws if two of these members have applied the same number of commands, but have different states. A member that has
 * applied no command is skipped.
 */
export function throwIfStatesDiffer(replicas: readonly (readonly [NodeId, Replica])[]): void {
  const digests: MemberDigest[] = replicas
    .filter(([, { machine }]) => machine.state.commands > 0)
    .map(([member, replica]) => ({ member, digest: computeDigest(replica) }))

  for (const { member, digest } of digests) {
    const differing = digests.find(
      (other) => other.digest.commands === digest.commands && !isSame(other.digest, digest),
    )
    if (differing === undefined) continue
    throw new Error(
      `${member} and ${differing.member} have different states after command ${digest.commands}: check that ` +
        '`initial`, `apply` and the migrations depend only on their arguments',
    )
  }
}

/** Computes the checksum of a replica's state in one go. `step` returns undefined until the last step. */
function computeDigest({ machine }: Replica): MemberDigest['digest'] {
  // The argument is the log index with which the checksum is labeled. It does not matter here.
  machine.digests.begin(0)
  let digest = machine.digests.step()
  while (digest === undefined) digest = machine.digests.step()
  return digest
}
