import { randomBytes } from 'node:crypto'
import { overlay, type Dated, type Mines, type NodeId, type Ports, type Protocol } from '../core/index.ts'
import { DirectoryAdmission, Joiners, Participant, type OpenProtocol } from '../participant/index.ts'
import type { HashSearch } from './hash-search.ts'
import { joinerUrlProblem, type Group } from './participant-group.ts'
import type { RunParticipantOptions } from './participant-options.ts'
import { nativeDigest } from './signatures.ts'
import type { OpeningMember } from './start-member.ts'
import type { Identity } from './transport/context.ts'

// Builds a participant, which is one node of a protocol such as Paxos or a blockchain, for `runParticipant`. The
// members of its group are fixed. A blockchain also admits further nodes while it runs, which are called joiners.

const defaultSegmentBytes = 16 * 1024 * 1024

/**
 * Derives the cluster ID, by which participants recognize that they belong to the same group. The members' addresses
 * are no part of it, because they may change.
 */
function clusterOf(group: string, members: readonly NodeId[]): string {
  const description = JSON.stringify(['participants', group, members])
  return nativeDigest(Buffer.from(description)).slice(0, 16)
}

/** A participant that has been created, and may still be reading its directory. `host` is the participant itself. */
export interface OpeningParticipant<
  P extends Protocol<unknown, Message, Durable>,
  Message,
  Durable,
> extends OpeningMember {
  readonly host: Participant<P, Message, Durable>
  /** Undefined if this participant is a joiner itself, or its `joinersMax` is 0. */
  readonly joiners: Joiners | undefined
}

/**
 * Builds the participant around the user's protocol, and starts to read its directory. `ports` are its clock, disk and
 * network. `search` does the mining, if the protocol uses proof of work. `onWait` is told why a blockchain waits.
 */
export function openParticipant<P extends Protocol<unknown, Message, Durable> & OpenProtocol, Message, Durable>(
  options: RunParticipantOptions<P, Message, Durable>,
  group: Group,
  ports: Ports,
  search: HashSearch,
  onWait: (message: string) => void,
): OpeningParticipant<P, Message, Durable> {
  const { node: id, codec, observer = {}, segmentBytes = defaultSegmentBytes } = options
  // `role` is 'member', or for a joiner 'signer' if it may sign blocks and votes, and 'observer' if not. `contacts` has
  // each member's name and address, as text. `joinersMax` is how many joiners this participant serves.
  const { role, contacts, joinersMax } = group
  const { protocol } = codec
  const groupName = options.group
  const cluster = clusterOf(groupName, group.members)
  // The protocol and `Joiners` share this array: `Joiners` adds and removes the joiners as they come and go.
  const nodes = [...group.members]

  const urlProblem = (url: string): string | undefined => joinerUrlProblem(url, options)
  // `Joiners` calls `left` when a joiner has gone. The functions here use `host`, which is created below, before
  // any of them is called.
  const left = (joiner: NodeId): void => host.forget(joiner)
  const admitsJoiners = (): boolean => host.protocol.admitsJoiners === true
  const joiners =
    joinersMax === 0
      ? undefined
      : new Joiners({ ports, contacts: () => host.contacts, nodes, max: joinersMax, urlProblem, left })

  // The admission decides when this participant may start, and which peers may connect to it. The random disk ID is
  // used only if the directory is new.
  const admission = new DirectoryAdmission({
    ports,
    contacts,
    role,
    isOpen: admitsJoiners,
    joiners,
    identity: { cluster, self: id, diskId: randomBytes(16).toString('hex'), protocol },
    failed: (error) => ports.halt({ code: 'disk', message: error.message, cause: error }),
  })

  const miningServices: Dated & Mines = {
    date: () => Date.now(),
    mine: (...args) => search.mine(...args),
    minedNonce: (...args) => search.minedNonce(...args),
  }

  const host: Participant<P, Message, Durable> = new Participant({
    id,
    ports,
    contacts: { ...contacts, [id]: group.ownContact },
    admission,
    // `overlay` returns an environment that has the methods of both objects.
    make: (env) => options.make(overlay(env, miningServices), nodes),
    codec,
    observer,
    segmentBytes,
    // A message waits for the first connection to its receiver, instead of being lost.
    waitsForLinks: true,
    storesRules: true,
    onWait,
  })

  if (role !== 'member' && !admitsJoiners())
    throw new TypeError(`join: ${protocol} has a fixed set of participants, so ${id} must be one of the members`)

  // An observer must not vote. The members check the ID of a signer's disk, but not of an observer's, so an observer
  // could come back with an empty disk and contradict its earlier votes.
  if (role === 'observer') host.protocol.abstain?.()

  const identity = new Promise<Identity>((resolve) => {
    host.open((participant) => {
      // There is no disk ID only if the participant has halted. `startMember` then fails with the reason for the halt.
      if (participant?.diskId !== undefined) resolve({ cluster, id, diskId: participant.diskId, protocol })
    })
  })
  return { host, identity, joiners }
}
