import { isReadOnly } from '../../sqlite/interactive/statement-kind.ts'
import { splitStatements } from '../../sqlite/statements/split-statements.ts'
import { scanTokens } from '../../sqlite/statements/sql-tokens.ts'
import { beginsTransaction, controlOf, TransactionExtent } from '../client/control.ts'

/** What the shell must do for a statement. With `note`, it has nothing to send. */
export type TypedAction =
  | { readonly type: 'query' | 'write'; readonly sql: string }
  | { readonly type: 'note' | 'refusal'; readonly text: string }

interface CollectedTransaction {
  readonly extent: TransactionExtent
  readonly statements: string[]
}

/**
 * Collects the lines that are typed into the shell of `synod replicate sql`. It holds a transaction back until its end,
 * so that nobody has the write lock while they type.
 */
export class TypedSql {
  private readonly mayWrite: boolean
  /** The lines since the last complete statement. */
  private unfinished = ''
  private transaction: CollectedTransaction | undefined
  /** Each write has a connection of its own, so this pragma must be repeated for it. */
  private hasForeignKeys = true

  constructor(mayWrite: boolean) {
    this.mayWrite = mayWrite
  }

  get isInStatement(): boolean {
    return this.unfinished !== ''
  }

  get isInTransaction(): boolean {
    return this.transaction !== undefined
  }

  /** Returns the statements that this line completes. Each must then be passed to `take`. */
  addLine(line: string): string[] {
    const text = `${this.unfinished}${line}\n`
    const mayEnd = this.unfinished === '' || /;|\*\//.test(line)
    const isFinished = mayEnd && isComplete(text)

    this.unfinished = isFinished ? '' : text
    return isFinished ? splitStatements(text) : []
  }

  take(sql: string): TypedAction | undefined {
    const control = controlOf(sql)
    if (this.transaction !== undefined) return this.collect(sql, this.transaction)
    if (control === undefined && isReadOnly(sql)) return { type: 'query', sql }
    if (control?.type === 'get-foreign-keys') return { type: 'note', text: this.hasForeignKeys ? '1' : '0' }

    if (!this.mayWrite) return { type: 'refusal', text: 'this shell only runs queries: start it with --write' }
    if (control === undefined) return this.writeOf([sql])

    if (control.type === 'set-foreign-keys') this.hasForeignKeys = control.isOn
    else if (!beginsTransaction(control)) return { type: 'refusal', text: 'no transaction is open' }
    else
      this.transaction = { extent: new TransactionExtent(control), statements: control.type === 'begin' ? [] : [sql] }
    return undefined
  }

  private collect(sql: string, { extent, statements }: CollectedTransaction): TypedAction | undefined {
    const control = controlOf(sql)
    if (control?.type === 'begin') return { type: 'refusal', text: 'a transaction is already open' }

    const ending = extent.follow(control)
    if (ending === undefined) return void statements.push(sql)

    this.transaction = undefined
    const hasWork = ending === 'commit' && statements.length > 0
    return hasWork ? this.writeOf(statements) : { type: 'note', text: 'nothing was written' }
  }

  private writeOf(statements: readonly string[]): TypedAction {
    const setting = this.hasForeignKeys ? [] : ['PRAGMA foreign_keys = OFF;']
    return { type: 'write', sql: [...setting, ...statements].join('\n') }
  }

  /** Forgets the unfinished statement, or if there is none, the transaction. */
  cancel(): void {
    if (!this.isInStatement) this.transaction = undefined
    this.unfinished = ''
  }
}

/** Whether the text ends outside any statement, text or comment. */
function isComplete(text: string): boolean {
  // A quote that is never closed is a token by itself.
  for (const { word } of scanTokens(text)) if (/^['"`[]$/.test(word)) return false

  // A further word then begins a statement of its own.
  const probe = `probe_${text.length}`
  return splitStatements(text + probe).at(-1) === probe
}
