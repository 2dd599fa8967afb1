import type { JSX } from 'preact'
import { duration, number, timeAgo } from './format.ts'
import { Panel, Report, Table, type Column, type ViewProps } from './parts.tsx'
import { useQuery } from './use-query.ts'

interface BackupFile {
  readonly name: string
  readonly time: number
  readonly revision: number
  /** Set if the file is verified, but its upload has failed or is still running. */
  readonly isPending?: true
}

/** A member's report of its scheduled backups. Times are in milliseconds since the epoch, by the member's clock. */
interface Schedule {
  readonly directory: string
  readonly intervalMs: number
  /** How many backups are kept. */
  readonly keep: number
  readonly now: number
  /** 0 if there is no backup. */
  readonly lastSuccess: number
  readonly lastError?: string
  readonly failures: number
  /** When the next backup is due. A time in the past means that it is running. */
  readonly dueAt?: number
  readonly files: readonly BackupFile[]
  readonly listError?: string
}

/** The console's Backups tab: this member's backup schedule, its last result, and its files. */
export function BackupsView({ api, cluster: { self } }: ViewProps): JSX.Element {
  // `useQuery` repeats the request, and `Report` shows its result once there is one, or else its error.
  const read = async (): Promise<{ readonly schedule?: Schedule }> => api.ask('backups', {})
  const query = useQuery(read, { name: 'backups', intervalMs: 2000 })

  return (
    <div class="stack">
      <Report query={query}>
        {({ schedule }) =>
          schedule === undefined ? (
            <p class="nothing">
              {self} saves no scheduled backups. To enable them, start it with <code>--backup-dir</code>. Other members
              have their own schedules.
            </p>
          ) : (
            <Backups self={self} schedule={schedule} />
          )
        }
      </Report>
    </div>
  )
}

function FileName({ name, isPending }: BackupFile): JSX.Element {
  if (isPending === undefined) return <code>{name}</code>
  return (
    <>
      <code>pending/{name}</code> <b class="bad">not uploaded</b>
    </>
  )
}

function Backups({ self, schedule }: { readonly self: string; readonly schedule: Schedule }): JSX.Element {
  const { directory, intervalMs, keep, now, lastSuccess, lastError, failures, dueAt = now, files, listError } = schedule
  const columns: readonly Column<BackupFile>[] = [
    { title: 'File', cell: (file) => <FileName {...file} /> },
    { title: 'Revision', isNumber: true, cell: ({ revision }) => number(revision) },
    { title: 'Saved', isNumber: true, cell: ({ time }) => timeAgo(now - time) },
  ]
  const empty = listError === undefined ? 'There are no backups yet.' : `The directory cannot be read: ${listError}`

  return (
    <>
      {lastError !== undefined && (
        <p class="failure" role="alert">
          <b>The last backup failed:</b> {lastError}
        </p>
      )}
      <Panel title={`${self}'s schedule`} note="Each member saves its own backups.">
        <dl class="facts">
          <dt>Last success</dt>
          <dd>{lastSuccess === 0 ? 'never' : timeAgo(now - lastSuccess)}</dd>
          <dt>Next attempt</dt>
          <dd>{dueAt > now ? `in ${duration(dueAt - now)}` : `running for ${duration(now - dueAt)}`}</dd>
          <dt>Schedule</dt>
          <dd>{`every ${duration(intervalMs)}, keeping ${number(keep)}`}</dd>
          <dt>Failures</dt>
          <dd>{`${number(failures)} since ${self} started`}</dd>
          <dt>Directory</dt>
          <dd>
            <code>{directory}</code>
          </dd>
        </dl>
      </Panel>
      <Panel title="Files">
        <Table label="Backups" columns={columns} rows={files} empty={empty} />
      </Panel>
    </>
  )
}
