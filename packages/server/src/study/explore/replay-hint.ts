import { invocation, quoted } from '../../base/shell.ts'

/** The commands that show a saved counterexample again. `module` is the file of a user's protocol. */
export function replayHint(artefact: string, module?: string): string {
  const file = quoted(artefact)
  const protocol = module === undefined ? '' : ` --protocol ${quoted(module)}`

  const view = `View it in a browser:\n  ${invocation()} play ${file}`
  const replay = `Replay it:\n  ${invocation()} explore --artefact ${file}${protocol}`
  return `\n${view}\n\n${replay}`
}
