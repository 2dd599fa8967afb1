/**
 * What the `synod` command needs to list, restore, verify and delete the lineages of an archive.
 *
 * @module
 */
export { shortenKeep } from '../keep.ts'
export { checkArchiveOptions, keepMsOf, type ArchiveOptions } from '../options.ts'
export { listLineages } from '../reading.ts'
export { openStore } from '../stores/open-store.ts'
export type { ArchiveStore } from '../stores/store.ts'
export { deleteLineage, signOfUse } from './delete-lineage.ts'
export { aliveIn, chooseLineage, conditionText, namedLineage, readFamily, type Lineage } from './family.ts'
export { parseZonedTime, pointText, timeText, type Point, type Target } from './points.ts'
export { progressText, replayArchive, type Progress, type ReplayMachine, type ReplayOptions } from './replay.ts'
export { surveyLineage, type Survey } from './survey.ts'
export { shortfallOf, verifyLineage, type Verification } from './verify.ts'
export { passedOverLineages, restoreWarnings } from './warnings.ts'
