// Shows single-decree Paxos in the playground. A lens translates the protocol for the page: `look` turns a member's
// state into what the picture draws, `read` labels a message, and `narrate` describes the change from one look to the
// next. These three parts are in the folder paxos/. recording/lens.ts describes all fields of a lens.

import { crc32, majority, openFrame } from 'synod/internal/core'
import { paxosCodec, type PaxosState } from 'synod/internal/protocols/paxos'
import type { ParticipantNode } from 'synod/internal/simulator'
import { paxosSubject } from 'synod/internal/lab/paxos'
import { exploredBy, type ExploredLens } from '../recording/explored-lens.ts'
import type { Lens } from '../recording/lens.ts'
import { phrase } from '../recording/phrase.ts'
import { recorder, type Record } from '../recording/recorder.ts'
import { splitDecision } from './parts/damage.ts'
import { inputText } from './parts/json-text.ts'
import { askColor, decision } from './parts/single-decision.ts'
import { proposerEvents } from './paxos/events.ts'
import { meaningOf, plainMeaningOf } from './paxos/labels.ts'
import { lookOf, type PaxosLook } from './paxos/look.ts'

const whyDecided = phrase`A quorum has accepted this value in one ballot, so no other value can ever be chosen.`

const paxosLens: Lens<ParticipantNode<PaxosState>, PaxosLook> = {
  title: 'Paxos',
  picture: 'paxos',
  // The protocol timer that the picture shows, and that the student can fire.
  timer: 'retry',
  // Labels the table of the members' states. `firm` and `open` are the legend's words for cells that are final and for
  // those that are not.
  table: {
    title: 'What each knows',
    columns: ['promised', 'accepted', 'chosen'],
    firm: 'on disk',
    open: 'in memory only',
    note: '',
  },
  // The headline until something happens.
  beginning: {
    phrase: phrase`Nothing is proposed yet`,
    why: phrase`Each member is proposer, acceptor and learner. Select a running member and click Write to make it propose a color.`,
    tone: 'calm',
  },
  look: lookOf,
  // A frame is an encoded message with a checksum, which `openFrame` verifies.
  read: (frame) => meaningOf(paxosCodec.readMessage(openFrame(frame, crc32))),
  // `now` and `before` are the member's new and previous looks, and `past` is the run so far.
  narrate: (id, now, before, past) => [
    ...proposerEvents(id, now, before),
    ...decision(id, now, before, past, whyDecided),
  ],
  describe: inputText,
  quorum: majority,
  // If the student switches a rule off, two members may decide differently. This reports it.
  damage: (seen) => splitDecision(seen, ({ decided }) => decided),
  // The student's inputs are colors.
  write: askColor,
}

/** Hides the ballots, for lessons that come before the chapter on Paxos. */
const outcomeLens: typeof paxosLens = {
  ...paxosLens,
  title: 'Consensus',
  picture: 'decisions',
  beginning: {
    phrase: phrase`Nothing is proposed yet`,
    why: phrase`Select a member and click Write to give it an input.`,
    tone: 'calm',
  },
  look: (node, members) => {
    // Show only the decision, which is '' until there is one. The member gets the neutral role, the color of the
    // decided value and no count of votes (`tally`). `words` is its caption.
    const look = lookOf(node, members)
    const words = look.decided === '' ? 'undecided' : look.words
    return { ...look, role: 'follows', words, value: look.decided, tally: undefined }
  },
  read: (frame) => plainMeaningOf(paxosCodec.readMessage(openFrame(frame, crc32))),
  narrate: (id, now, before, past) =>
    decision(id, now, before, past, phrase`A majority has voted for this value. The decision is final.`),
}

/** Simulates and records a run. A lesson selects the simpler lens with the setting `hideBallots`. */
export const record: Record = (plan) => {
  const settings = plan.settings as { readonly hideBallots?: boolean } | null | undefined
  const lens = settings?.hideBallots === true ? outcomeLens : paxosLens
  return recorder(paxosSubject, lens)(plan)
}

/** Shows a path that the model checker has found. */
export const explored: ExploredLens = exploredBy(paxosLens, meaningOf)
