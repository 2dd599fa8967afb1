// Names that `synod/byzantine-generals` exported in an earlier release, and that have since been renamed or retired.
// ../byzantine-generals.ts re-exports them, so that existing programs keep working.

export { /** @deprecated Internal, with no public replacement. */ sameOrders } from '../../protocols/byzantine-generals/invariants.ts'
