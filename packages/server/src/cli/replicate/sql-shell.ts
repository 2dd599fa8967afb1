// The interactive shell of `synod replicate sql`.

import { TypedSql, type TypedAction } from 'synod/internal/libsql/admin'
import type { QueryResult } from 'synod/internal/replicate/admin'
import { CommandError, exitCodes, UsageError } from '../../base/exit.ts'
import { printError, printLine, printWarning } from '../../terminal/output.ts'
import { LineEditor } from './line-editor.ts'

/** How the shell reaches its database. Each function throws a `CommandError`. */
export interface ShellTarget {
  readonly mayWrite: boolean
  /** Whether a new connection has foreign keys on. */
  beginsWithForeignKeys(): Promise<boolean>
  /** Returns all rows of a query. */
  rowsOf(sql: string): Promise<QueryResult['rows']>
  printQuery(sql: string): Promise<void>
  write(sql: string): Promise<void>
}

type Outcome = 'ended' | 'interrupted'

const help = `End each statement with a semicolon. The statements from BEGIN to COMMIT are
sent together, so their results and errors appear only after the COMMIT.
Ctrl-C discards an unfinished statement, or else the open transaction.

.tables          List the tables and views
.schema [NAME]   Show the definitions of one table, or of all
.help            Show this text
.quit            Leave, as Ctrl-D does`

const userObjects = "FROM sqlite_master WHERE sql IS NOT NULL AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\'"

export async function runShell(target: ShellTarget): Promise<void> {
  // A wrong address or token ends the command at once.
  await target.rowsOf('SELECT 1')
  const typed = new TypedSql(target.mayWrite, await target.beginsWithForeignKeys())
  printLine(`${target.mayWrite ? 'Writes are allowed' : 'Only queries are allowed, without --write'}. Try .help`)

  const editor = new LineEditor()

  try {
    await readAndRun(editor, typed, target)
  } finally {
    editor.close()
  }

  if (typed.isInTransaction) printWarning('the transaction has no COMMIT: nothing of it was written')
  else if (typed.isInStatement) printWarning('the last statement has no semicolon, and has not run')
}

async function readAndRun(editor: LineEditor, typed: TypedSql, target: ShellTarget): Promise<void> {
  for (;;) {
    const input = await editor.read(promptOf(typed))
    if (input.type === 'end') return
    if (input.type === 'cancel') {
      cancel(typed, input.hadText)
      continue
    }

    const quits = !typed.isInStatement && /^\s*\.(?:quit|exit)[\s;]*$/.test(input.line)
    if (quits) return

    const outcome = await runLine(input.line, typed, target)
    if (outcome === 'interrupted') editor.discardTypeAhead()
  }
}

function promptOf({ isInStatement, isInTransaction }: TypedSql): string {
  if (isInStatement) return '  ...> '
  return isInTransaction ? 'begin> ' : 'synod> '
}

function cancel(typed: TypedSql, hadText: boolean): void {
  if (hadText && !typed.isInStatement) return

  const wasInTransaction = typed.isInTransaction
  typed.cancel()
  if (wasInTransaction && !typed.isInTransaction) printLine('the transaction is discarded: nothing was written')
}

/** A failure does not stop the later statements. If it skipped a BEGIN, the next lines would be committed one by one. */
async function runLine(line: string, typed: TypedSql, target: ShellTarget): Promise<Outcome> {
  if (!typed.isInStatement && line.trimStart().startsWith('.')) return reported(runDotCommand(line, target))

  for (const sql of typed.addLine(line)) {
    const outcome = await reported(perform(typed.take(sql), target))
    if (outcome === 'interrupted') return outcome
  }
  return 'ended'
}

/** Prints the error of a statement or a command, if it has one. */
async function reported(running: Promise<void>): Promise<Outcome> {
  try {
    await running
    return 'ended'
  } catch (error) {
    if (!(error instanceof CommandError)) throw error

    printError(`error: ${error.message}`)
    return error.exitCode === exitCodes.interrupted ? 'interrupted' : 'ended'
  }
}

async function perform(action: TypedAction | undefined, target: ShellTarget): Promise<void> {
  if (action?.type === 'refusal') throw new CommandError(action.text)
  if (action?.type === 'note') printLine(action.text)
  if (action?.type === 'query') await target.printQuery(action.sql)
  if (action?.type === 'write') await target.write(action.sql)
}

async function runDotCommand(line: string, target: ShellTarget): Promise<void> {
  const [, command = '', argument = ''] = /^\s*(\.[^\s;]*)\s*(.*?)[\s;]*$/s.exec(line) ?? []
  if (command === '.schema') return printSchema(argument, target)

  if (command !== '.tables' && command !== '.help') throw new UsageError(`${command} is not a command: see .help`)
  if (argument !== '') throw new UsageError(`${command} takes no argument`)
  if (command === '.help') return printLine(help)

  const rows = await target.rowsOf(`SELECT name ${userObjects} AND type IN ('table', 'view') ORDER BY name`)
  for (const [name] of rows) printLine(name as string)
}

async function printSchema(argument: string, target: ShellTarget): Promise<void> {
  const name = argument.replace(/^(['"])(.*)\1$/, '$2')
  const filter = name === '' ? '' : `AND '${name.replaceAll("'", "''")}' COLLATE NOCASE IN (name, tbl_name)`

  const rows = await target.rowsOf(`SELECT sql ${userObjects} ${filter} ORDER BY rowid`)
  if (rows.length === 0 && name !== '') throw new CommandError(`there is no table ${name}: see .tables`)
  for (const [sql] of rows) printLine(`${sql as string};`)
}
