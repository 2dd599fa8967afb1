import type { NodeId, Signature } from 'synod/internal/core'
import { Audit } from 'synod/internal/protocols/pbft'
import type { Contradiction, Durable, Group } from 'synod/internal/protocols/pbft'
import { nativeDigest } from 'synod/internal/runtime'

// A Byzantine member can publish any name, and can put any ID next to a signature in its own journal. So a member is
// identified here only by its key, and named only by the signers file.

/** The contents of one member's journal. */
export interface Journal {
  readonly directory: string
  readonly cluster: string
  /** The voters, by configuration number. */
  readonly groups: ReadonlyMap<number, Group>
  readonly records: readonly Durable[]
}

type Verify = (signer: string, statement: Uint8Array, signature: Signature) => boolean

/** The public keys, by their names in the signers file. */
export interface Keys {
  readonly names: readonly string[]
  readonly verify: Verify
}

/** A member that has signed two contradictory messages, with its name in the signers file. */
export interface FaultyMember extends Contradiction {
  readonly name: string
}

export interface Verdict {
  /** The members that are proven to be faulty. */
  readonly liars: readonly FaultyMember[]
  /** The members that voted, and whose signatures verify under one of the keys. */
  readonly withKey: readonly NodeId[]
  /** The other members that voted. The audit could not check them. */
  readonly withoutKey: readonly NodeId[]
}

/**
 * Decides the result of `synod audit`: which keys have signed contradictory messages in these journals, and whether
 * every member that voted has a key with which that could be checked.
 */
export function verdictOn(journals: readonly Journal[], cluster: string, keys: Keys): Verdict {
  const groups = new Map(journals.flatMap((journal) => [...journal.groups]))
  const auditOf = (records: readonly Durable[], verify: Verify): Audit => {
    const audit = new Audit({ env: { verify, digest: nativeDigest }, options: { instance: cluster }, groups })
    for (const record of records) audit.add(record)
    return audit
  }

  // Audit once per key, accepting only that key's signatures. Any contradiction is then that member's.
  const allRecords = journals.flatMap(({ records }) => records)
  const liars = keys.names.toSorted().flatMap((name): FaultyMember[] => {
    const [found] = auditOf(allRecords, (_, statement, signature) =>
      keys.verify(name, statement, signature),
    ).contradictions
    return found === undefined ? [] : [{ ...found, name }]
  })

  // Find the voters whose signatures match no key, because the audit says nothing about them.
  const voters = new Set<NodeId>()
  const withKey = new Set<NodeId>()
  const byAnyKey: Verify = (_, statement, signature) =>
    keys.names.some((name) => keys.verify(name, statement, signature))
  for (const { records } of journals) {
    // An honest member stores only valid votes, so checking one per signer is enough.
    for (const [id, isSigned] of auditOf(records, byAnyKey).voters) {
      voters.add(id)
      if (isSigned) withKey.add(id)
    }
  }

  return { liars, withKey: [...withKey], withoutKey: [...voters].filter((id) => !withKey.has(id)) }
}
