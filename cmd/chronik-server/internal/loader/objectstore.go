package loader

import "chronik/protocol/config"

func (l *loader) objectStore() {
	l.s.ObjectStoreInstanceRole = l.boolean("object-store-instance-role")
	text := l.text("object-store")
	if text == "" {
		return
	}
	location, err := config.ParseLocation(text)
	if err != nil {
		l.fail("%s: %v", l.option("object-store").origin, err)
		return
	}
	l.s.ObjectStore = location.String()
}
