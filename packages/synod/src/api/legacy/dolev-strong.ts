// Names that `synod/dolev-strong` exported in an earlier release, and that have since been renamed or retired.
// ../dolev-strong.ts re-exports them, so that existing programs keep working.

export { /** @deprecated Internal, with no public replacement. */ sameExtracted } from '../../protocols/dolev-strong/invariants.ts'
