/**
 * The error of an unsigned command that reads `context.signer`. The command's outcome stores only a name and a code,
 * which must never change. The caller gets the explanation.
 *
 * @module
 */
export const missingSignerName = 'MissingSigner'

export const missingSignerMessage: string =
  'the command has read `context.signer`, but it is not signed: call it from a client with `signing`, or check ' +
  '`context.isSigned` before you read `signer` or copy the context'

export function throwMissingSigner(): never {
  throw Object.assign(new Error('unsigned'), { name: missingSignerName, code: 'unsigned' })
}
