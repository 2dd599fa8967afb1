// Shows the perfect failure detector in the playground, in the same way as the other detectors.

import { perfectDetectorSubject } from 'synod/internal/lab/failure-detectors'
import { recorder, type Record } from '../recording/recorder.ts'
import { detectorLens } from './failure-detectors.ts'

export const record: Record = recorder(perfectDetectorSubject, detectorLens)
