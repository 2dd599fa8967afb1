// The deprecated exports of `synod/restore`. An earlier release exported each of these names, which has since been
// renamed or made internal. Removing a name would break the programs that import it, so the entry point (../restore.ts)
// re-exports this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code.

export { /** @deprecated Run `synod snapshot restore`. */ restoredSnapshot } from '../../member/snapshots/restore.ts'
export { /** @deprecated Run `synod snapshot restore`. */ writeRestored } from '../../member/snapshots/restore.ts'
export { /** @deprecated Run `synod snapshot restore`. */ type RestoredMember } from '../../member/snapshots/restore.ts'
