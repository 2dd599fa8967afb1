import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { createInterface, type Interface } from 'node:readline'
import { messageOf } from '../../base/exit.ts'
import { printWarning } from '../../terminal/output.ts'

/** `cancel` is Ctrl-C, and `end` is Ctrl-D. */
export type Input =
  | { readonly type: 'line'; readonly line: string }
  | { readonly type: 'cancel'; readonly hadText: boolean }
  | { readonly type: 'end' }

const historySize = 1000

/** Reads the shell's lines from the terminal, and keeps their history in `~/.synod_sql_history`. */
export class LineEditor {
  private readonly readline: Interface
  /** A paste brings many lines at once. */
  private readonly pending: Input[] = []
  private onInput: () => void = () => undefined
  /** The newest line is first. */
  private history: string[] = []
  private isClosed = false

  constructor() {
    useHistoryFile('read', (file) => {
      if (existsSync(file)) this.history = readFileSync(file, 'utf8').split('\n').filter(Boolean).toReversed()
    })

    this.readline = createInterface({
      input: process.stdin,
      output: process.stdout,
      history: this.history,
      historySize,
    })
    this.readline.on('history', (history) => (this.history = history))
    this.readline.on('line', (line) => this.add({ type: 'line', line }))
    this.readline.on('SIGINT', () => this.cancel())
    this.readline.on('close', () => {
      this.isClosed = true
      this.add({ type: 'end' })
    })
  }

  private add(input: Input): void {
    this.pending.push(input)
    this.onInput()
  }

  private cancel(): void {
    const hadText = this.readline.line !== ''

    // These two keys empty the line.
    this.readline.write(null, { ctrl: true, name: 'e' })
    this.readline.write(null, { ctrl: true, name: 'u' })
    process.stdout.write('^C\n')
    this.add({ type: 'cancel', hadText })
  }

  /** Between two calls, the terminal is in its usual mode, so that Ctrl-C reaches a statement as a signal. */
  async read(prompt: string): Promise<Input> {
    if (this.pending.length === 0 && !this.isClosed) {
      this.setEditing(true)
      this.readline.setPrompt(prompt)
      this.readline.prompt(true)
      await new Promise<void>((resolve) => (this.onInput = resolve))

      if (this.isClosed) process.stdout.write('\n')
      else this.setEditing(false)
    }
    return this.pending.shift() ?? { type: 'end' }
  }

  private setEditing(isEditing: boolean): void {
    // If the output is redirected, the terminal itself edits the line.
    if (this.readline.terminal) process.stdin.setRawMode(isEditing)
    if (!isEditing) this.readline.pause()
  }

  discardTypeAhead(): void {
    this.pending.length = 0
  }

  close(): void {
    this.readline.close()
    if (this.history.length === 0) return

    // Statements may contain secrets.
    const text = `${this.history.toReversed().join('\n')}\n`
    useHistoryFile('saved', (file) => writeFileSync(file, text, { mode: 0o600 }))
  }
}

/** The shell also works without a home directory, as in a container. */
function useHistoryFile(verb: string, use: (file: string) => void): void {
  try {
    use(join(homedir(), '.synod_sql_history'))
  } catch (error) {
    printWarning(`the history cannot be ${verb}: ${messageOf(error)}`)
  }
}
