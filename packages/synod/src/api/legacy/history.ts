// Names that `synod/history` exported in an earlier release, and that have since been renamed or retired. ../history.ts
// re-exports them, so that existing programs keep working.

export { /** @deprecated Use `explain`. */ draw } from '../../history/drawing.ts'
export { /** @deprecated Use `explain`. */ type Drawing } from '../../history/drawing.ts'
export { /** @deprecated Use `explain`. */ type DrawnCall } from '../../history/drawing.ts'
export { /** @deprecated Internal, with no public replacement. */ type Partial } from '../../history/drawing.ts'
export { /** @deprecated Internal, with no public replacement. */ historyVersion } from '../../history/formats/json-lines.ts'
export { /** @deprecated Use `parseHistory` for each history. */ parseHistories } from '../../history/formats/parse.ts'
export { /** @deprecated Import the model, such as `register`. */ modelNames } from '../../history/models/catalogue.ts'
export { /** @deprecated Import the model, such as `register`. */ modelOf } from '../../history/models/catalogue.ts'
export { /** @deprecated Internal, with no public replacement. */ nondeterministicRegister } from '../../history/models/register.ts'
export { /** @deprecated Internal, with no public replacement. */ type SubsetOperation } from '../../history/models/register.ts'
