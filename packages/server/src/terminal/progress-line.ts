/** Milliseconds between progress updates: on a terminal, and when standard error is redirected. */
const terminalMs = 250
const lineMs = 10_000
/** For a terminal that does not report its width. */
const usualColumns = 80
const clear = '\r\u001B[K'

/**
 * Reports progress on standard error. A terminal shows one line that is overwritten; a file gets a line at intervals.
 */
export class ProgressLine {
  private readonly timer: NodeJS.Timeout
  private readonly terminal: boolean
  private text: () => string

  constructor(text: () => string) {
    this.text = text
    this.terminal = process.stderr.isTTY
    this.timer = setInterval(() => this.show(), this.terminal ? terminalMs : lineMs)
  }

  /** Replaces the function that produces the progress text. */
  become(text: () => string): void {
    this.text = text
  }

  /** Prints a text once, on a line of its own. */
  say(text: string): void {
    process.stderr.write(`${this.terminal ? clear : ''}${text}\n`)
  }

  /** Removes the line from the terminal. */
  end(): void {
    clearInterval(this.timer)
    if (this.terminal) process.stderr.write(clear)
  }

  private show(): void {
    if (!this.terminal) process.stderr.write(`${this.text()}\n`)
    else process.stderr.write(`${clear}${this.text().slice(0, (process.stderr.columns || usualColumns) - 1)}`)
  }
}
