import { assert, overlay, type Command } from '../core/index.ts'
import { consentIn, mayReplaceContact } from '../member/index.ts'
import { decidedOf, defaultPbftOptions, Pbft, pbftCodec, restoredHead } from '../protocols/pbft/index.ts'
import type { Durable, Message, PbftEnvironment, PbftOptions, PbftState } from '../protocols/pbft/index.ts'
import type { Engine } from './engine.ts'
import { faultModels } from './names/index.ts'

/** PBFT's defaults, with the rules for the contacts that members publish. */
export const memberPbftOptions: PbftOptions = { ...defaultPbftOptions, isContact: mayReplaceContact, consentIn }

/** Describes PBFT to the member. `Engine` explains each property. */
export const pbftEngine: Engine<Message, Durable, PbftState> = pbftEngineWith((env, options) => new Pbft(env, options))

/** Describes PBFT with another replica class, such as a Byzantine one. */
export function pbftEngineWith(
  replica: (env: PbftEnvironment, options: PbftOptions) => Pbft,
): Engine<Message, Durable, PbftState> {
  return {
    faultModel: faultModels.pbft,
    codec: pbftCodec,
    // A short pause, because a replica declines commands not only under overload, but also so that more operations can
    // join them (see `isGathering`).
    proposalPause: 1,
    create: (env, { cluster, timing, fastFailover = false, snapshotEntries, voters = [], signatures, digests }) => {
      assert(signatures !== undefined && digests !== undefined, 'PBFT needs signatures and digests')

      const cryptography = {
        sign: signatures.sign.bind(signatures),
        verify: signatures.verify.bind(signatures),
        digest: digests.digest.bind(digests),
      }

      // `overlay` adds these functions to the environment.
      return replica(overlay(env, cryptography), {
        ...memberPbftOptions,
        instance: cluster,
        viewChangeTimeout: timing.electionTimeoutMin,
        viewChangeTimeoutMax: 30 * timing.electionTimeoutMin,
        statusInterval: timing.heartbeatInterval,
        fastFailover,
        commitDelay: 5,
        snapshotInterval: Math.min(snapshotEntries, defaultPbftOptions.snapshotInterval),
        introduced: voters,
      })
    },
    undecided: undecidedCommands,
    restored: (id, stateDigest) => {
      // A member verifies a snapshot from a peer against this digest.
      const snapshot = { ...id, term: 0, digest: stateDigest() }
      return { snapshot, checkpoint: restoredHead(snapshot) }
    },
  }
}

/** Returns the clients' commands in the slots (log positions) after the last decided one. */
function undecidedCommands(state: PbftState): Command[] {
  const decided = decidedOf(state)
  const undecidedSlots = Object.entries(state.slots).filter(([sequence]) => Number(sequence) > decided)
  const requests = undecidedSlots.flatMap(([, slot]) => Object.values(slot.requests))
  return requests.filter(({ content }) => content === 'operations').map(({ command }) => command)
}
