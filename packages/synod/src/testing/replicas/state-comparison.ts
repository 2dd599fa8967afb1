import type { NodeId } from '../../core/index.ts'
import { isSame } from '../../machine/index.ts'
import type { Replica } from '../../replicate/replica.ts'

/** The checksum of one member's state. */
interface MemberDigest {
  readonly member: NodeId
  readonly digest: NonNullable<ReturnType<Replica['machine']['digests']['step']>>
}

/** Throws if two of these members have applied the same number of commands, but have different states. */
export function throwIfStatesDiffer(replicas: readonly (readonly [NodeId, Replica])[]): void {
  const digests: MemberDigest[] = replicas
    .filter(([, { machine }]) => machine.state.commands > 0)
    .map(([member, replica]) => ({ member, digest: computeDigest(replica) }))

  for (const { member, digest } of digests) {
    const other = digests.find((each) => each.digest.commands === digest.commands && !isSame(each.digest, digest))
    if (other === undefined) continue
    throw new Error(
      `${member} and ${other.member} have different states after command ${digest.commands}: check that ` +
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
