// The deprecated exports of `synod/dolev-strong`. An earlier release exported each of these names, which has since been
// renamed or made internal. Removing a name would break the programs that import it, so the entry point
// (../dolev-strong.ts) re-exports this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code.

export { /** @deprecated Internal, with no public replacement. */ sameExtracted } from '../../protocols/dolev-strong/invariants.ts'
