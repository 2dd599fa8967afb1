import type { NodeId, Signature } from 'synod/internal/core'
import { Audit } from 'synod/internal/protocols/pbft'
import type { Contradiction, Durable, Group } from 'synod/internal/protocols/pbft'
import { nativeDigest } from 'synod/internal/runtime'

// In PBFT, members sign their votes and store the votes that they receive in their journals. A member that has signed
// two contradictory votes has thereby proven itself faulty.
//
// A faulty member can publish any name, and can put any member's ID next to a signature in its own journal. So neither
// is trusted here. A member is identified only by the key that verifies its signature, and its name comes from the
// operator's signers file, which lists the public keys.

/** The contents of one member's journal. */
export interface Journal {
  readonly directory: string
  readonly cluster: string
  /** A group is the set of voters between two membership changes. These are all groups so far, by their numbers. */
  readonly groups: ReadonlyMap<number, Group>
  /** What PBFT has stored, including the signed votes. */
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

  const runAudit: RunAudit = (records, verify) => {
    const audit = new Audit({ env: { verify, digest: nativeDigest }, options: { instance: cluster }, groups })
    for (const record of records) audit.add(record)
    return audit
  }

  return { liars: findFaultyMembers(journals, keys, runAudit), ...classifyVoters(journals, keys, runAudit) }
}

/** Looks for contradictions among the votes whose signatures `verify` accepts. */
type RunAudit = (records: readonly Durable[], verify: Verify) => Audit

/**
 * Runs one audit for each key, which ignores the claimed signer and accepts only signatures by this key. Any
 * contradiction that is found was then signed by the key's owner.
 */
function findFaultyMembers(journals: readonly Journal[], keys: Keys, runAudit: RunAudit): FaultyMember[] {
  const allRecords = journals.flatMap(({ records }) => records)
  return keys.names.toSorted().flatMap((name): FaultyMember[] => {
    const byThisKey: Verify = (_, statement, signature) => keys.verify(name, statement, signature)
    const [found] = runAudit(allRecords, byThisKey).contradictions
    return found === undefined ? [] : [{ ...found, name }]
  })
}

/**
 * Finds out which voters have a key in the signers file, because `findFaultyMembers` cannot see the others. This audits
 * each journal once more, and accepts a signature by any of the keys.
 */
function classifyVoters(journals: readonly Journal[], keys: Keys, runAudit: RunAudit): Omit<Verdict, 'liars'> {
  const byAnyKey: Verify = (_, statement, signature) =>
    keys.names.some((name) => keys.verify(name, statement, signature))
  const haveVoted = new Set<NodeId>()
  const withKey = new Set<NodeId>()
  for (const { records } of journals) {
    // For each member with votes in this journal, the audit tells whether the first of them has a valid signature. One
    // vote is enough, because an honest member stores only valid votes.
    for (const [id, isSigned] of runAudit(records, byAnyKey).voters) {
      haveVoted.add(id)
      if (isSigned) withKey.add(id)
    }
  }

  return { withKey: [...withKey], withoutKey: [...haveVoted].filter((id) => !withKey.has(id)) }
}
