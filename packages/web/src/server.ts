// The code that the page shares with `synod play`: the check of a replay file, and the format of a tape (the states and
// messages recorded from a user's own protocol). It is loaded on demand, because the check imports every protocol.
// oxlint-disable no-restricted-imports -- the server package exports no internals
export { checkRun } from '../../server/src/study/play/check-run.ts'
export { stepTapeIn } from '../../server/src/study/play/tape-format.ts'
export type { Tape, TapedNode } from '../../server/src/study/play/tape-format.ts'
