package container

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/cluster/config"
)

const mechanismsKey = "sasl.enabled.mechanisms"

// users translates a JAAS file and Bitnami's user variables.
func (t *translation) users() {
	listeners := filter(t.clientListeners(), config.Listener.Authenticates)
	if len(listeners) == 0 {
		if t.Variables["KAFKA_CLIENT_USERS"] != "" {
			t.warn("listeners", "KAFKA_CLIENT_USERS has no effect: no listener uses SASL")
		}
		return
	}
	t.jaasFile(listeners)
	clients, brokers := t.accounts("KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS"), map[string]string{}
	if password := t.variable("KAFKA_INTER_BROKER_PASSWORD"); password != "" {
		brokers[cmp.Or(t.variable("KAFKA_INTER_BROKER_USER"), "user")] = password
	}
	if len(clients)+len(brokers) == 0 {
		return
	}
	t.fill(mechanismsKey, "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512")
	all := maps.Clone(brokers)
	maps.Copy(all, clients)
	for _, l := range listeners {
		if l.Name == t.interBroker().Name {
			t.plainUsers(l, all)
		} else {
			t.plainUsers(l, clients)
		}
		if strings.Contains(t.of(l, mechanismsKey), "SCRAM") {
			t.Users = clients
		}
	}
	if strings.HasPrefix(t.get("sasl.mechanism.inter.broker.protocol"), "SCRAM") {
		t.Users = all
	}
}

// accounts pairs two lists. Bitnami's default password is public, so there is none.
func (t *translation) accounts(namesVariable, passwordsVariable string) map[string]string {
	split := strings.NewReplacer(",", " ", ";", " ").Replace
	names := strings.Fields(split(t.variable(namesVariable)))
	passwords := strings.Fields(split(t.variable(passwordsVariable)))
	if len(names) == 0 && len(passwords) == 1 {
		names = []string{"user"}
	}
	if len(names) != len(passwords) {
		t.fail(namesVariable+" needs one password for each user", "set "+passwordsVariable+"=PASSWORD,...")
		return nil
	}
	accounts := map[string]string{}
	for i, name := range names {
		accounts[name] = passwords[i]
	}
	return accounts
}

// plainUsers gives a listener its PLAIN users, unless it has a PlainLoginModule with users already.
func (t *translation) plainUsers(l config.Listener, passwords map[string]string) {
	if len(passwords) == 0 || strings.Contains(t.of(l, "sasl.jaas.config"), "user_") {
		return
	}
	module := loginModule("org.apache.kafka.common.security.plain.PlainLoginModule", "user_", passwords)
	t.fill(prefix(l)+"plain.sasl.jaas.config", module)
}

// loginModule returns a value of sasl.jaas.config. The name of each option gets the prefix.
func loginModule(class, prefix string, options map[string]string) string {
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace
	text := class + " required"
	for _, name := range slices.Sorted(maps.Keys(options)) {
		text += ` "` + prefix + escape(name) + `"="` + escape(options[name]) + `"`
	}
	return text + ";"
}

var jaasOption = regexp.MustCompile(`-Djava\.security\.auth\.login\.config==?["']?(?:file:)?([^\s"']+)`)

// jaasFile reads the PLAIN users and the Kerberos login of each listener from the section <listener>.KafkaServer, or
// else KafkaServer.
func (t *translation) jaasFile(listeners []config.Listener) {
	file := cmp.Or(t.search(bitnamiDirs, "kafka_jaas.conf")...)
	for _, match := range jaasOption.FindAllStringSubmatch(t.javaOptions(), -1) {
		file = match[1] // the last one wins
	}
	if file == "" {
		return
	}
	sections, err := config.ParseJaasFile(t.read(file))
	if err != nil {
		t.fail(file+": "+err.Error(), `write sections as KafkaServer { MODULE required KEY="VALUE"; };`)
	}
	for _, l := range listeners {
		modules, ok := sections[strings.ToLower(l.Name)+".KafkaServer"]
		if !ok {
			modules, ok = sections["KafkaServer"]
		}
		if !ok {
			t.warn("sasl.jaas.config", "%s has no KafkaServer section for listener %s", file, l.Name)
		}
		t.plainUsers(l, t.jaasPasswords(file, modules))
		i := slices.IndexFunc(modules, func(m config.Jaas) bool { return m.Module == config.KerberosModule })
		if i >= 0 {
			module := loginModule("com.sun.security.auth.module."+config.KerberosModule, "", modules[i].Options)
			t.fill(prefix(l)+"gssapi.sasl.jaas.config", module)
		}
	}
}

func (t *translation) jaasPasswords(file string, modules []config.Jaas) map[string]string {
	passwords := map[string]string{}
	for _, m := range modules {
		known := []string{"PlainLoginModule", "ScramLoginModule", "OAuthBearerLoginModule", config.KerberosModule}
		if !slices.Contains(known, m.Module) {
			t.warn("sasl.jaas.config", "%s: %s is not supported, and its users cannot authenticate", file, m.Module)
		}
		for option, value := range m.Options {
			if name, ok := strings.CutPrefix(option, "user_"); ok && m.Module == "PlainLoginModule" {
				passwords[name] = value
				if strings.Contains(value, "${") {
					t.fail(file+": a password refers to a Java system property", "write the password itself")
				}
			}
		}
	}
	return passwords
}
