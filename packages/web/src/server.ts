// What the page shares with `synod play`. It is loaded on demand, because the check contains every protocol.
// oxlint-disable no-restricted-imports -- the server package exports no internals
export { checkRun } from '../../server/src/study/play/check-run.ts'
export { stepTapeIn } from '../../server/src/study/play/tape-format.ts'
export type { Tape, TapedNode } from '../../server/src/study/play/tape-format.ts'
