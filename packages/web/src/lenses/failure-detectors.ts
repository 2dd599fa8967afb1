import { crc32, openFrame } from 'synod/internal/core'
import {
  detectorCodec,
  type DetectorProcessState,
  type DetectorState,
  type HeartbeatState,
} from 'synod/internal/protocols/failure-detectors'
import type { ParticipantNode } from 'synod/internal/simulator'
import { detectorSubject } from 'synod/internal/lab/failure-detectors'
import type { Lens } from '../recording/lens.ts'
import { phrase } from '../recording/phrase.ts'
import { recorder, type Record } from '../recording/recorder.ts'
import { meaningOfDetector, suspicions, type SuspectingLook } from './parts/suspicions.ts'

/** Tells the playground how to show a failure detector that runs alone: whom each member suspects, and its messages. */
export const detectorLens: Lens<ParticipantNode<DetectorProcessState>, SuspectingLook> = {
  title: 'Failure detectors',
  picture: 'detectors',
  table: {
    title: 'What each thinks of the others',
    columns: 'members',
    firm: 'heard from',
    open: 'suspected',
    note: '',
  },
  beginning: {
    phrase: phrase`No member is suspected`,
    why: phrase`The members exchange signs of life. Crash one, or cut it off, and see how long the others trust it.`,
    tone: 'calm',
  },
  // A look is a member's visible state. `asks` is the style that draws attention, and a firm cell is drawn filled.
  look: ({ id, state: { detection } }, members) => {
    const { suspected, heard, timeouts = {} } = detection.output as DetectorState & Partial<HeartbeatState>
    return {
      role: suspected.length > 0 ? 'asks' : 'follows',
      words: suspected.length > 0 ? `suspects ${suspected.join(', ')}` : 'trusts all',
      number: '',
      cells: members.map((other) => {
        if (other === id) return undefined
        if (suspected.includes(other)) return { text: 'suspected', note: '', isFirm: false }
        return other in heard ? { text: 'alive', note: '', isFirm: true } : undefined
      }),
      firstCell: 0,
      fields: { suspected: suspected.join(', ') },
      suspected,
      timeouts,
      // No consensus protocol runs on top of this detector.
      consensus: {},
    }
  },
  read: (frame) => meaningOfDetector(detectorCodec.readMessage(openFrame(frame, crc32))),
  narrate: (id, now, before) => suspicions(id, now.suspected, before?.suspected ?? []),
  describe: () => 'nothing',
  write: undefined,
}

export const record: Record = recorder(detectorSubject, detectorLens)
