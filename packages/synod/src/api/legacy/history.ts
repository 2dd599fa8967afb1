// The deprecated exports of `synod/history`. An earlier release exported each of these names, which has since been
// renamed or made internal. Removing a name would break the programs that import it, so the entry point (../history.ts)
// re-exports this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code.

export { /** @deprecated Use `explain`. */ draw } from '../../history/draw.ts'
export { /** @deprecated Use `explain`. */ type Drawing } from '../../history/drawing.ts'
export { /** @deprecated Use `explain`. */ type DrawnCall } from '../../history/drawing.ts'
export { /** @deprecated Internal, with no public replacement. */ type Partial } from '../../history/drawing.ts'
export { /** @deprecated Internal, with no public replacement. */ historyVersion } from '../../history/formats/json-lines.ts'
export { /** @deprecated Use `parseHistory` for each history. */ parseHistories } from '../../history/formats/parse.ts'
export { /** @deprecated Import the model, such as `register`. */ modelNames } from '../../history/models/catalogue.ts'
export { /** @deprecated Import the model, such as `register`. */ modelOf } from '../../history/models/catalogue.ts'
export { /** @deprecated Internal, with no public replacement. */ nondeterministicRegister } from '../../history/models/nondeterministic-register.ts'
export { /** @deprecated Internal, with no public replacement. */ type SubsetOperation } from '../../history/models/nondeterministic-register.ts'
