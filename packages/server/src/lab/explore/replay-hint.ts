import { invocation, quoted } from '../../cli/shell.ts'

/** The commands that show a saved counterexample again. */
export function replayHint(artefact: string): string {
  const file = quoted(artefact)
  return `\nView it in a browser:\n  ${invocation()} play ${file}\n\nReplay it:\n  ${invocation()} explore --artefact ${file}`
}
