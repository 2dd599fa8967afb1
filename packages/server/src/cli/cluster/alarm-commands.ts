// `synod alarm list` and `synod alarm disarm`. An alarm (NOSPACE or CORRUPT) blocks writes until it is cleared.

import { alarmName, alarmText } from '../../proto/alarm-text.ts'
import { rpc } from '../../proto/codec.ts'
import type { Decoded } from '../../proto/message-types.ts'
import { enums } from '../../proto/schema.ts'
import { withClient } from '../client.ts'
import type { Client, ClientOptions } from '../client.ts'
import { exitCodes } from '../../base/exit.ts'
import { hexadecimal } from '../../base/identity.ts'
import { printJson, printLine } from '../../terminal/output.ts'

/** One alarm, and the ID of the member that raised it. */
type AlarmMember = Decoded<'AlarmMember'>

/** etcd's API has one method for alarms. The request's `action` says whether to list them or to clear one. */
const alarmMethod = '/etcdserverpb.Maintenance/Alarm'
const { GET, DEACTIVATE } = enums['AlarmRequest.AlarmAction']

async function askAlarms(client: Client): Promise<readonly AlarmMember[]> {
  const { alarms } = await client.ask(...rpc(alarmMethod, { action: GET }))
  return alarms
}

/** Prints one line for each active alarm, as etcdctl does. */
export async function alarmList(options: ClientOptions): Promise<number> {
  printAlarms(await withClient(options, askAlarms), options)
  return exitCodes.ok
}

/** Clears all alarms, and prints them. */
export async function alarmDisarm(options: ClientOptions): Promise<number> {
  const disarmed = await withClient(options, async (client) => {
    const cleared: AlarmMember[] = []
    for (const alarm of await askAlarms(client)) {
      // The response lists the alarms that this request has cleared.
      const { alarms } = await client.change(...rpc(alarmMethod, { ...alarm, action: DEACTIVATE }))
      cleared.push(...alarms)
    }
    return cleared
  })
  printAlarms(disarmed, options)
  return exitCodes.ok
}

function printAlarms(alarms: readonly AlarmMember[], { json }: ClientOptions): void {
  if (json === true) {
    printJson({ alarms: alarms.map(({ member, alarm }) => ({ member: hexadecimal(member), alarm: alarmName(alarm) })) })
    return
  }
  for (const alarm of alarms) printLine(alarmText(alarm).trimEnd())
}
