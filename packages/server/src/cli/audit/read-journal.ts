import { readdirSync } from 'node:fs'
import { isError } from 'synod/internal/core'
import type { Scan } from 'synod/internal/journal'
import { consentIn, Directory, mayReplaceContact, scanJournal } from 'synod/internal/member'
import type { Identity } from 'synod/internal/member'
import { defaultPbftOptions, fold, initialState, lose, pbftCodec } from 'synod/internal/protocols/pbft'
import type { Durable, Group } from 'synod/internal/protocols/pbft'
import { nativeChecksum, nativeDigest, ReadOnlyDisk } from 'synod/internal/runtime'
import { UsageError } from '../../base/exit.ts'
import type { Journal } from './verdict.ts'

// Reads the journal in a PBFT member's data directory, for `synod audit`.

/** Reads a member's journal, which is its on-disk log of protocol records, without changing it. */
export async function readJournal(directory: string): Promise<Journal & { readonly isDamaged: boolean }> {
  const disk = new ReadOnlyDisk(directory)
  const files = new Directory(disk, nativeChecksum)
  const identity = await new Promise<Identity | Error | undefined>((done) => files.readIdentity(done))
  if (identity === undefined) throw new UsageError(`${directory} is not a member’s data directory`)
  if (isError(identity)) throw new UsageError(`${directory}: ${identity.message}`)
  if (identity.protocol !== pbftCodec.protocol) {
    throw new UsageError(
      `${directory} was written by the engine ${identity.protocol}, which does not sign messages: only --engine pbft can be audited`,
    )
  }

  const segmentNames = readdirSync(directory).filter((name) => /^journal-\d+$/.test(name))
  const scan = await new Promise<Scan<Durable> | Error>((done) =>
    scanJournal({ disk, codec: pbftCodec, checksum: nativeChecksum }, segmentNames, done),
  )
  if (isError(scan)) throw new UsageError(`${directory}: ${scan.message}`)

  // A "hole" is a part of the journal that cannot be read.
  const isDamaged = scan.items.some(({ type }) => type === 'hole')
  return { directory, cluster: identity.cluster, ...replay(scan), isDamaged }
}

/**
 * Collects a journal's records, and the voters of each "configuration": PBFT numbers the memberships that a cluster has
 * had. To learn the voters, it rebuilds the member's state with `fold`, record by record, as a restarting member does.
 */
function replay(scan: Scan<Durable>): Pick<Journal, 'groups' | 'records'> {
  // The state starts without voters, and learns them from the records.
  const state = initialState([])
  // Members change their metadata (their "contact"), and consent to membership changes, by means of requests. To apply
  // those as the member did, PBFT needs the member's own functions for validating a contact and reading its consent.
  const options = { ...defaultPbftOptions, isContact: mayReplaceContact, consentIn }
  // The voters, by the number of their configuration.
  const groups = new Map<number, Group>()
  const records: Durable[] = []

  for (const item of scan.items) {
    // `lose` marks the state as having missed records. The records after a hole then no longer continue the state, but
    // their signatures are still evidence, so they are collected like the others.
    if (item.type === 'hole') lose(state)
    for (const record of recordsIn(item)) {
      records.push(record)
      fold({ state, env: { digest: nativeDigest }, options }, record)
      const knowsVoters = state.membership.voters.length > 0
      if (knowsVoters) groups.set(state.configuration, { replicas: state.replicas })
    }
  }

  return { groups, records }
}

/** An item of the journal is a batch of records, a checkpoint (one record that sums up the state), or a hole. */
function recordsIn(item: Scan<Durable>['items'][number]): readonly Durable[] {
  if (item.type === 'records') return item.records
  return item.type === 'checkpoint' ? [item.record] : []
}
