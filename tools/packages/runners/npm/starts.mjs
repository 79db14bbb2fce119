import { start } from 'oncelog'

globalThis.started = await start('--topic', 'orders')
