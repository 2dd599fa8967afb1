// Names that `synod/restore` exported in an earlier release, and that have since been renamed or retired. ../restore.ts
// re-exports them, so that existing programs keep working.

export { /** @deprecated Run `synod snapshot restore`. */ restoredSnapshot } from '../../member/snapshots/restore.ts'
export { /** @deprecated Run `synod snapshot restore`. */ writeRestored } from '../../member/snapshots/restore.ts'
export { /** @deprecated Run `synod snapshot restore`. */ type RestoredMember } from '../../member/snapshots/restore.ts'
