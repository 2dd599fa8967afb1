import { assert, overlay, type Command } from '../core/index.ts'
import { consentIn, mayReplaceContact } from '../member/index.ts'
import { decidedOf, defaultPbftOptions, Pbft, pbftCodec, restoredHead } from '../protocols/pbft/index.ts'
import type { Durable, Message, PbftEnvironment, PbftOptions, PbftState } from '../protocols/pbft/index.ts'
import type { Engine } from './engine.ts'
import { faultModels } from './names/index.ts'

/**
 * PBFT's default options, plus two functions that read a member's metadata (its contact), which is opaque to the
 * engine. `isContact` says whether a member may publish a new contact, and `consentIn` finds the membership change that
 * a contact agrees to.
 */
export const memberPbftOptions: PbftOptions = { ...defaultPbftOptions, isContact: mayReplaceContact, consentIn }

/** Describes PBFT in the form in which a member can run it. */
export const pbftEngine: Engine<Message, Durable, PbftState> = pbftEngineWith((env, options) => new Pbft(env, options))

/** Like `pbftEngine`, but the caller creates the replica. The simulator uses this to run replicas that misbehave. */
export function pbftEngineWith(
  createReplica: (env: PbftEnvironment, options: PbftOptions) => Pbft,
): Engine<Message, Durable, PbftState> {
  return {
    faultModel: faultModels.pbft,
    codec: pbftCodec,
    // A declined command is proposed again after only 1 ms. A replica declines not only when it is overloaded, but also
    // to let more operations gather in one batch.
    proposalPause: 1,
    create: (env, { cluster, timing, fastFailover = false, snapshotEntries, voters = [], signatures, digests }) => {
      assert(signatures !== undefined && digests !== undefined, 'PBFT needs signatures and digests')

      const cryptography = {
        sign: signatures.sign.bind(signatures),
        verify: signatures.verify.bind(signatures),
        digest: digests.digest.bind(digests),
      }

      // The replica's environment is `env` with these three functions added.
      return createReplica(overlay(env, cryptography), {
        ...memberPbftOptions,
        instance: cluster,
        // A view change is PBFT's election.
        viewChangeTimeout: timing.electionTimeoutMin,
        // The timeout doubles up to this limit. The ratio is that of PBFT's default options.
        viewChangeTimeoutMax: 30 * timing.electionTimeoutMin,
        statusInterval: timing.heartbeatInterval,
        fastFailover,
        // How many milliseconds a replica may hold back a commit message, in order to send it together with another.
        commitDelay: 5,
        snapshotInterval: Math.min(snapshotEntries, defaultPbftOptions.snapshotInterval),
        // A joining member has no membership yet, and relies on the voters that its peers have named.
        introduced: voters,
      })
    },
    undecided: undecidedCommands,
    // For a cluster that is restored from a backup: returns the ID of the snapshot from which each member starts, and
    // the first record of its journal (`checkpoint`).
    restored: (snapshotId, stateDigest) => {
      // A PBFT snapshot is identified by its index and the hash of its state, so its term is always 0.
      const snapshot = { ...snapshotId, term: 0, digest: stateDigest() }
      return { snapshot, checkpoint: restoredHead(snapshot) }
    },
  }
}

/** Returns the clients' commands in the slots (log positions) after the last decided one. */
function undecidedCommands(state: PbftState): Command[] {
  const decided = decidedOf(state)
  const undecidedSlots = Object.entries(state.slots).filter(([sequence]) => Number(sequence) > decided)
  const requests = undecidedSlots.flatMap(([, slot]) => Object.values(slot.requests))
  // The other requests only publish a member's contact.
  return requests.filter(({ content }) => content === 'operations').map(({ command }) => command)
}
