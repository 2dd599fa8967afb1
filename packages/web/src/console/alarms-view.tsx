import type { JSX } from 'preact'
import type { Alarm } from './cluster.ts'
import { eventsOf } from './events.ts'
import { size } from './format.ts'
import { adviceFor } from './health.ts'
import { Events, Panel, Table, type Column, type ViewProps } from './parts.tsx'

const columns: readonly Column<Alarm>[] = [
  { title: 'Alarm', cell: ({ name }) => <b class="bad">{name}</b> },
  { title: 'Member', cell: ({ member }) => member },
  { title: 'What to do', cell: (alarm) => adviceFor(alarm).advice },
]

/** The console's Alarms tab: the active alarms with advice, the use of the quota, and past alarms. */
export function AlarmsView({ cluster }: ViewProps): JSX.Element {
  const { alarms, sizeBytes, quotaBytes } = cluster
  return (
    <div class="stack">
      <Panel title="Active alarms">
        <Table label="Active alarms" columns={columns} rows={alarms} empty="No alarm is active." />
      </Panel>
      <Panel title="Quota" note={`${size(sizeBytes)} of ${size(quotaBytes)} in use`}>
        <progress aria-label="Quota in use" value={sizeBytes} max={quotaBytes} />
      </Panel>
      <Panel title="Events">
        <Events events={eventsOf(cluster).filter(({ isAlarm }) => isAlarm)} />
      </Panel>
    </div>
  )
}
