import { crc32, openFrame, type NodeId } from 'synod/internal/core'
import {
  detectorCodec,
  type DetectorProcessState,
  type DetectorState,
  type HeartbeatState,
} from 'synod/internal/protocols/failure-detectors'
import type { ParticipantNode } from 'synod/internal/simulator'
import { detectorSubject } from 'synod/internal/lab/failure-detectors'
import type { Cell, Lens } from '../recording/lens.ts'
import { phrase } from '../recording/phrase.ts'
import { recorder, type Record } from '../recording/recorder.ts'
import { meaningOfDetector, suspicions, type SuspectingLook } from './parts/suspicions.ts'

/**
 * Tells the playground how to show a failure detector that runs alone. `look` turns a member's state into what the
 * picture draws, `read` labels a message, and `narrate` describes the change from one look to the next.
 */
export const detectorLens: Lens<ParticipantNode<DetectorProcessState>, SuspectingLook> = {
  title: 'Failure detectors',
  picture: 'detectors',
  // The table has a row and a column for each member. `firm` and `open` are the legend's words for the two styles of
  // cell. `note` would explain the cells' annotations, but they have none here.
  table: {
    title: 'What each thinks of the others',
    columns: 'members',
    firm: 'heard from',
    open: 'suspected',
    note: '',
  },
  // The headline before anything has happened, with its explanation and its color.
  beginning: {
    phrase: phrase`No member is suspected`,
    why: phrase`The members exchange signs of life. Crash one, or cut it off, and see how long the others trust it.`,
    tone: 'calm',
  },
  look: lookOf,
  read: (frame) => meaningOfDetector(detectorCodec.readMessage(openFrame(frame, crc32))),
  narrate: (id, now, before) => suspicions(id, now.suspected, before?.suspected ?? []),
  // A detector has no clients, so there are no requests to describe or to send.
  describe: () => 'nothing',
  write: undefined,
}

/** Simulates and records a run. */
export const record: Record = recorder(detectorSubject, detectorLens)

function lookOf({ id, state }: ParticipantNode<DetectorProcessState>, members: readonly NodeId[]): SuspectingLook {
  // `output` is the detector's state. It has the suspects, and in `heard` an entry for each member that it has heard
  // from. Only a detector that uses heartbeats also has a timeout for each member.
  const { suspected, heard, timeouts = {} } = state.detection.output as DetectorState & Partial<HeartbeatState>

  // The member's row in the table has a cell for each other member that it suspects or has heard from. `isFirm`
  // selects the filled style.
  const cellFor = (other: NodeId): Cell | undefined => {
    if (other === id) return undefined
    if (suspected.includes(other)) return { text: 'suspected', note: '', isFirm: false }
    return other in heard ? { text: 'alive', note: '', isFirm: true } : undefined
  }

  return {
    // The role only chooses a style, and `asks` is the one that draws attention.
    role: suspected.length > 0 ? 'asks' : 'follows',
    words: suspected.length > 0 ? `suspects ${suspected.join(', ')}` : 'trusts all',
    // A detector has no term or round to show.
    number: '',
    cells: members.map(cellFor),
    firstCell: 0,
    fields: { suspected: suspected.join(', ') },
    suspected,
    timeouts,
    // No consensus protocol runs on top of this detector.
    consensus: {},
  }
}
