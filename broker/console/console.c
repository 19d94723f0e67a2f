/* The paths of the console; see console.h. */
#include "broker/console/console.h"

#include "base/mem.h"
#include "broker/console/far_groups.h"
#include "broker/console/private.h"
#include "broker/console/registry.h"
#include "broker/link/peers.h"

#define SCRIPT_PATH(name) {"/console/" #name ".js", console_say_##name##_js},

static const struct net_http_path paths[] = {{"/", console_say_html},
                                             {"/console/console.css", console_say_css},
                                             {"/console/cluster", console_say_cluster},
                                             {"/console/health", console_say_health},
                                             {"/console/topics", console_say_topics},
                                             {"/console/groups", console_say_groups},
                                             {"/console/messages", console_say_messages},
                                             {"/console/message", console_say_message},
                                             {"/console/history", console_say_history},
                                             {"POST /console/login", console_log_in},
                                             {"POST /console/logout", console_log_out},
                                             {"POST /console/request", console_request},
                                             CONSOLE_SCRIPTS(SCRIPT_PATH)};

struct broker_console *broker_console_new(const struct broker *broker, struct broker_log_ends *ends)
{
    struct broker_console *console = MEM_NEW(struct broker_console);
    console->broker = broker;
    console->ends = ends;
    console->peers = broker_peers_new(broker, "console");
    console->far_groups = far_groups_new(broker, console->peers, ends);
    console->work = net_work_queue_new(broker->loop, "console", 2);
    console->record_work = net_work_queue_new(broker->loop, "console-records", 2);
    console->registry = console_registry_new(broker->settings);
    list_init(&console->all_looks);
    list_init(&console->logins);
    list_init(&console->calls);
    list_init(&console->health_queries);
    console_rates_start(&console->rates, broker, ends);
    viewers_init(&console->viewers, broker);
    return console;
}

void broker_console_free(struct broker_console *console)
{
    if (console != NULL) {
        console->ends_all = true;
        console_rates_stop(&console->rates);
        console_end_looks(console);
        console_end_logins(console);
        console_cancel_requests(console);
        console_cancel_health(console);
        net_work_queue_free(console->work);
        net_work_queue_free(console->record_work);
        console_registry_free(console->registry);
        far_groups_free(console->far_groups);
        broker_peers_free(console->peers);
        viewers_fini(&console->viewers);
        mem_free(console);
    }
}

struct net_http_table broker_console_pages(struct broker_console *console)
{
    return (struct net_http_table){paths, ARRAY_LEN(paths), console_admits, console};
}
